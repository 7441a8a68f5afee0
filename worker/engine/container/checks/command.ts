import { posix } from 'node:path';
import { invalid } from '../../../../common/base/errors.ts';
import { TaskReason } from '../../../../proto/gen/swarm/types.ts';
import { environment, INIT_PATH } from '../../../runtime/oci/spec.ts';
import type { OciSpec } from '../../../runtime/oci/types.ts';
import { unlessMissing, using } from '../../../runtime/system/held-file.ts';
import type { RootedFs } from '../../../runtime/system/rooted-fs.ts';
import { withReason } from '../../failure-reason.ts';
import type { ContainerRecord } from '../../record/record.ts';

/** The kernel's limit. */
const LINKS_MAX = 40;
/** Lookups are synchronous. Beyond this many, the start decides. */
const LOOKUPS_MAX = 1_000;
const SYSTEM_MOUNTS = ['/proc', '/sys', '/dev', INIT_PATH];

export interface CommandLookup extends Pick<OciSpec['process'], 'cwd' | 'env'> {
  readonly command: string;
  readonly mountTargets: readonly string[];
}

export function commandLookup(
  config: ContainerRecord['config'],
  mountTargets: readonly string[],
): CommandLookup | undefined {
  const [command] = [...(config.Entrypoint ?? []), ...(config.Cmd ?? [])];
  if (!command) return undefined;
  return {
    command,
    cwd: config.WorkingDir || '/',
    env: environment(config, ''),
    mountTargets: [...SYSTEM_MOUNTS, ...mountTargets],
  };
}

/** Throws, in runc's words, if the image lacks the command and no mount could supply it. */
export function checkCommand(root: RootedFs, lookup: CommandLookup): void {
  const found = findCommand(root, lookup);
  if (!found || 'path' in found) return;
  const error = invalid(`exec: ${JSON.stringify(lookup.command)}: ${found.problem}`);
  throw withReason(error, TaskReason.BAD_COMMAND);
}

/** The command's file in the image. Undefined if a mount could supply it. */
export function findCommand(
  root: RootedFs,
  { command, cwd, env, mountTargets }: CommandLookup,
): { path: string } | { problem: string } | undefined {
  const isPath = command.includes('/');
  const dirs = env
    .findLast((entry) => entry.startsWith('PATH='))
    ?.slice('PATH='.length)
    .split(':');
  const candidates = isPath ? [command] : dirs?.map((dir) => `${dir || '.'}/${command}`);
  if (!candidates) return undefined;
  const budget = { lookups: LOOKUPS_MAX };
  const mounts = mountTargets.map((target) => resolve(root, target, [], budget) ?? '/');
  if (mounts.includes('/')) return undefined;
  let exists = false;
  for (const candidate of candidates) {
    const path = resolve(
      root,
      candidate.startsWith('/') ? candidate : `${cwd}/${candidate}`,
      mounts,
      budget,
    );
    if (path === undefined) return undefined;
    const stats = unlessMissing(() => using(root.follow(path), (file) => file.stats()));
    if (stats?.isFile() && stats.mode & 0o111) return { path };
    exists ||= stats !== undefined;
  }
  const pathProblem = exists ? 'permission denied' : 'no such file or directory';
  return { problem: isPath ? pathProblem : 'executable file not found in $PATH' };
}

/** Follows symlinks, also to what does not exist. Undefined if the path enters a mount, or at a limit. */
function resolve(
  root: RootedFs,
  path: string,
  mounts: readonly string[],
  budget: { lookups: number },
): string | undefined {
  const pending = path.split('/');
  let current = '/';
  let links = 0;
  for (let name = pending.shift(); name !== undefined; name = pending.shift()) {
    const next = posix.join(current, name);
    if (budget.lookups-- <= 0 || mounts.includes(next)) return undefined;
    const target = unlessMissing(() =>
      using(root.hold(next), (file) =>
        file.stats().isSymbolicLink() ? `${file.linkTarget()}` : '',
      ),
    );
    if (!target) current = next;
    else {
      if (++links > LINKS_MAX) return undefined;
      if (target.startsWith('/')) current = '/';
      pending.unshift(...target.split('/'));
    }
  }
  return current;
}
