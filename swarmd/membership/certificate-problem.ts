import { errorMessage, isSwarmError } from '../../common/errors.ts';
import type { SecurityConfig } from '../../manager/index.ts';

export const REJOIN_HINT = 'leave with "swarmctl leave --force", then join the swarm again';

/** Why a node's certificate is invalid at `now`, and the state of its renewal; '' if it is valid. */
export function certificateProblem(
  certificate: Pick<SecurityConfig, 'notBefore' | 'notAfter' | 'renewalError'>,
  now: number,
): string {
  const { notBefore, notAfter, renewalError } = certificate;
  if (now >= notBefore && now <= notAfter) return '';
  const iso = (time: number) => new Date(time).toISOString();
  const what =
    now < notBefore ? `is not valid before ${iso(notBefore)}` : `has expired (${iso(notAfter)})`;
  // Suggest the clock first: correcting it is free, while leaving costs the node its tasks.
  const clock = `the system clock reads ${iso(now)}: if that is wrong, correct it and the node will reconnect`;
  return `the certificate of this node ${what}; ${clock}. Otherwise, ${remedy(renewalError)}`;
}

function remedy(renewalError: unknown): string {
  if (renewalError === undefined) return 'wait for its automatic renewal';
  const reason = errorMessage(renewalError);
  return isSwarmError(renewalError, 'SWM_PERMISSION_DENIED')
    ? `${REJOIN_HINT}. The managers refuse to renew it: ${reason}`
    : `start and unlock a majority of the managers, and it is renewed automatically unless this node was removed. The last attempt failed: ${reason}`;
}
