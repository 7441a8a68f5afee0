import type { NodeObject } from '../../../common/api/docker/objects.ts';
import type { Context } from '../../output/context.ts';

/**
 * Managers that are away while the key is rotated or removed still need the old one. Names them, so that
 * the user keeps it.
 */
export async function warnOfUnreachable(context: Context): Promise<void> {
  const nodes = await context.api.get<NodeObject[]>('/nodes').catch(() => []);
  const unreachable = nodes.filter(
    ({ ManagerStatus }) => ManagerStatus?.Reachability === 'unreachable',
  );
  if (unreachable.length === 0) return;
  const names = unreachable.map(({ ID, Description }) => Description.Hostname || ID).join(', ');
  context.err.write(
    `WARNING: keep the old key: these unreachable managers need it for their next unlock: ${names}\n`,
  );
}

/** What a user must keep. */
export function unlockText(key: string): string {
  return `To unlock a swarm manager after it restarts, run the \`swarmctl swarm unlock\`
command and provide the following key:

    ${key}

Remember to store this key in a password manager, since without it you
will not be able to restart the manager.`;
}
