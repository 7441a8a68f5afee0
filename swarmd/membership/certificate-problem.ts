import { NodeRole } from '../../proto/gen/swarm/types.ts';

export const REJOIN_HINT =
  'leave with "swarmctl leave --force", after which this machine can join again';

const MANAGER_HINT =
  'if others manage the swarm, leave with "swarmctl leave --force" and join again; if not, save it with ' +
  '"swarmctl swarm backup --local", leave, and bring it back with "swarmctl swarm recover FILE"';

/**
 * Why the certificate of a node is not valid `now`, and what helps; '' when it is. Nobody talks to such a
 * node, so that it cannot renew it either. Times are milliseconds since the epoch.
 */
export function certificateProblem(
  { notBefore, notAfter }: { readonly notBefore: number; readonly notAfter: number },
  role: NodeRole,
  now: number,
): string {
  if (now >= notBefore && now <= notAfter) return '';
  const iso = (time: number) => new Date(time).toISOString();
  const what =
    now < notBefore ? `is not valid before ${iso(notBefore)}` : `has expired (${iso(notAfter)})`;
  // The clock first: to set it costs nothing, and to leave costs the node its tasks.
  const clock = `the clock here says ${iso(now)}: if that is wrong, set it, and the node comes back`;
  const remedy = role === NodeRole.MANAGER ? MANAGER_HINT : REJOIN_HINT;
  return `the certificate of this node ${what}; ${clock}. Otherwise, ${remedy}`;
}
