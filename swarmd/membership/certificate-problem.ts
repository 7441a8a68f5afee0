import { errorMessage, isSwarmError } from '../../common/base/errors.ts';
import { invalidityAt, type SecurityConfig } from '../../manager/index.ts';

export const REJOIN_HINT = 'leave with "swarmctl leave --force", then join the swarm again';

/** Why a node's certificate is invalid at `now`, and the state of its renewal; '' if it is valid. */
export function certificateProblem(
  certificate: Pick<SecurityConfig, 'notBefore' | 'notAfter' | 'renewalError' | 'rootValidity'>,
  now: number,
): string {
  const ofNode = invalidityAt(certificate, now);
  const ofRoot = invalidityAt(certificate.rootValidity, now);
  if (!ofNode && !ofRoot) return '';
  // Suggest the clock first: correcting it is free, while leaving costs the node its tasks.
  const clock = `the system clock reads ${new Date(now).toISOString()}: if that is wrong, correct it and the node will reconnect`;
  if (ofRoot) {
    return `the root CA certificate ${ofRoot}; ${clock}. Otherwise, set the nodes' clocks to within its validity, and run "swarmctl ca --rotate"`;
  }
  return `the certificate of this node ${ofNode}; ${clock}. Otherwise, ${remedy(certificate.renewalError)}`;
}

function remedy(renewalError: unknown): string {
  if (renewalError === undefined) return 'wait for its automatic renewal';
  const reason = errorMessage(renewalError);
  return isSwarmError(renewalError, 'SWM_PERMISSION_DENIED')
    ? `${REJOIN_HINT}. The managers refuse to renew it: ${reason}`
    : `start and unlock a majority of the managers, and it is renewed automatically unless this node was removed. The last attempt failed: ${reason}`;
}
