import { NodeRole } from '../../proto/gen/swarm/types.ts';

export const REJOIN_HINT = 'leave with "swarmctl leave --force", then join the swarm again';

const MANAGER_HINT =
  'if the swarm has other managers, leave with "swarmctl leave --force" and join again; if not, back it up with ' +
  '"swarmctl swarm backup --local", leave, and restore it with "swarmctl swarm recover FILE"';

/**
 * Why a node's certificate is invalid at `now`, with the remedy; '' if it is valid. Peers reject such a
 * node, so it cannot renew the certificate either. Times are milliseconds since the epoch.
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
  // Suggest the clock first: correcting it is free, while leaving costs the node its tasks.
  const clock = `the system clock reads ${iso(now)}: if that is wrong, correct it and the node will reconnect`;
  const remedy = role === NodeRole.MANAGER ? MANAGER_HINT : REJOIN_HINT;
  return `the certificate of this node ${what}; ${clock}. Otherwise, ${remedy}`;
}
