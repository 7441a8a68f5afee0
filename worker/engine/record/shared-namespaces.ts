import { SwarmError } from '../../../common/base/errors.ts';
import type { HostConfig } from '../types.ts';
import { type ContainerRecord, isActive } from './record.ts';

const PREFIX = 'container:';

/** The modes that may reference another container, with the kernel's name for each namespace. */
const NAMESPACES = {
  IpcMode: { file: 'ipc', text: 'IPC namespace' },
  NetworkMode: { file: 'net', text: 'network' },
  PidMode: { file: 'pid', text: 'PID namespace' },
} as const;

type SharedMode = keyof typeof NAMESPACES;

/** The container that a mode such as `container:web` references; undefined for other modes. */
export function sharedWith(mode: string | undefined): string | undefined {
  return mode?.startsWith(PREFIX) ? mode.slice(PREFIX.length) : undefined;
}

/** Replaces container names in these modes with IDs, because names can change. */
export function withIds(host: HostConfig, idOf: (name: string) => string): Partial<HostConfig> {
  const modes = (Object.keys(NAMESPACES) as SharedMode[]).flatMap((key) => {
    const name = sharedWith(host[key]);
    return name === undefined ? [] : [[key, `${PREFIX}${idOf(name)}`]];
  });
  return Object.fromEntries(modes);
}

/** Finds a container by its id. */
export type RecordOf = (id: string) => ContainerRecord | undefined;

/**
 * The path of a namespace shared from another container, which must be running; '' if not shared.
 */
export function sharedNamespace(
  user: ContainerRecord,
  key: SharedMode,
  recordOf: RecordOf,
): string {
  const id = sharedWith(user.hostConfig[key]);
  if (id === undefined) return '';
  const { file, text } = NAMESPACES[key];
  const other = runningContainer(id, { user, action: `join ${text} of`, recordOf });
  return `/proc/${other.state.pid}/ns/${file}`;
}

/**
 * Returns a container that `user` depends on. If it is not running, throws SWM_CONFLICT, or
 * SWM_UNAVAILABLE during an automatic restart, which then waits.
 */
export function runningContainer(
  id: string,
  need: { user: ContainerRecord; action: string; recordOf: RecordOf },
): ContainerRecord {
  const { action, recordOf, user } = need;
  const other = recordOf(id);
  if (!other) {
    throw new SwarmError('SWM_CONFLICT', `cannot ${action} a removed container: ${id}`, {
      hint: `Recreate ${user.name} with a reference to an existing container.`,
    });
  }
  if (isActive(other)) return other;
  const code = user.state.status === 'restarting' ? 'SWM_UNAVAILABLE' : 'SWM_CONFLICT';
  throw new SwarmError(code, `cannot ${action} a non running container: ${id}`, {
    hint: `Start ${other.name} first.`,
  });
}
