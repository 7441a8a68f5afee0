import type { Clock } from '../../../common/async/clock.ts';
import { isSwarmError, SwarmError } from '../../../common/base/errors.ts';
import { IMAGE_LIMITS } from '../../../common/limits/image.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { applyChanges } from '../../runtime/image/archive/changes.ts';
import { commitImage } from '../../runtime/image/archive/commit.ts';
import type { StoredImage } from '../../runtime/image/store/store.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import { mergeConfig } from '../record/config-merge.ts';
import { checkRequestLimits } from '../request-limits.ts';
import type { ContainerEntry } from '../state/container.ts';
import type { CommitOptions, ContainerConfig, ContainerStatus } from '../types.ts';

export interface CommitComponents {
  readonly clock: Clock;
  readonly runtime: Runtime;
  readonly pauses: Record<'pause' | 'unpause', (entry: ContainerEntry) => Promise<void>>;
}

/** The container config fields that an image stores. */
const IMAGE_FIELDS = [
  'ArgsEscaped',
  'Cmd',
  'Entrypoint',
  'Env',
  'ExposedPorts',
  'Healthcheck',
  'Labels',
  'OnBuild',
  'Shell',
  'StopSignal',
  'User',
  'Volumes',
  'WorkingDir',
] as const satisfies readonly (keyof ContainerConfig)[];

/** Creates an image from a container's current state. */
export async function commitContainer(
  components: CommitComponents,
  entry: ContainerEntry,
  options: CommitOptions,
): Promise<StoredImage> {
  const { clock, pauses, runtime } = components;
  const { config: own, imageId, state } = entry.record;
  if (state.status === 'removing' || state.status === 'dead') {
    throw new SwarmError('SWM_CONFLICT', `container ${entry.id} is being removed`);
  }
  const { author = '', changes = [], comment = '', config, pause } = options;
  checkLimit(IMAGE_LIMITS.change, 'author', author.length);
  checkLimit(IMAGE_LIMITS.change, 'comment', comment.length);
  checkRequestLimits(config ?? {});
  const image = committedConfig(own, config, changes);
  const parent = await runtime.images.resolve(imageId);
  return commitImage(
    { assembler: runtime.assembler, client: runtime.client, now: () => clock.now() },
    {
      leaseId: runtime.newLeaseId(),
      parent,
      mounts: await runtime.snapshots.mounts(entry.id),
      config: image,
      createdBy: (own.Cmd ?? []).join(' '),
      comment,
      author,
      still: async (read) => {
        if (!pause || !hasStatus(entry, 'running')) return read();
        const paused = await pauseIfRunning(pauses, entry);
        try {
          return await read();
        } finally {
          // A concurrent stop or unpause has already thawed it.
          if (paused && hasStatus(entry, 'paused')) await pauses.unpause(entry);
        }
      },
    },
  );
}

/** Returns whether it paused the container; an exited or already paused one needs no pause. */
async function pauseIfRunning(
  pauses: CommitComponents['pauses'],
  entry: ContainerEntry,
): Promise<boolean> {
  try {
    await pauses.pause(entry);
    return true;
  } catch (error) {
    if (isSwarmError(error, 'SWM_CONFLICT')) return false;
    throw error;
  }
}

const hasStatus = ({ record }: ContainerEntry, status: ContainerStatus): boolean =>
  record.state.status === status;

/** The container's config, overridden by `given` and `changes`. Throws SWM_INVALID_ARGUMENT. */
export function committedConfig(
  container: ContainerConfig,
  given: Partial<ContainerConfig> | undefined,
  changes: readonly string[],
): Partial<ContainerConfig> {
  const own = applyChanges(changes, given ?? container, container.Env ?? []);
  const merged = mergeConfig({ ...own, Image: container.Image }, container);
  const fields = IMAGE_FIELDS.filter((name) => merged[name] !== undefined);
  return Object.fromEntries(fields.map((name) => [name, merged[name]]));
}
