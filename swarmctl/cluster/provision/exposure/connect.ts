import { lookup } from 'node:dns/promises';
import { connect } from 'node:net';
import { errorCode } from '../../../../common/base/system-errors.ts';
import { PROVISION_LIMITS } from '../../../../common/limits/provision.ts';
import type { SshDestination } from '../../../client/ssh/destination.ts';
import { directTarget } from '../../../client/ssh/multiplex.ts';
import type { Outcome } from './targets.ts';

/** EHOSTUNREACH is also a firewall's "administratively prohibited". */
const REFUSALS = ['ECONNREFUSED', 'ECONNRESET', 'EHOSTUNREACH'];

/** Completes a TCP handshake, and sends nothing. */
export function tryConnect(host: string, port: number): Promise<Outcome> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, timeout: PROVISION_LIMITS.connect.max * 1000 });
    const finish = (outcome: Outcome) => {
      socket.destroy();
      resolve(outcome);
    };
    socket.on('connect', () => finish('open'));
    socket.on('timeout', () => finish('no answer'));
    // Any other error is this computer's, such as a missing IPv6 route.
    socket.on('error', (error) =>
      finish(REFUSALS.includes(errorCode(error) ?? '') ? 'refused' : 'not tested'),
    );
  });
}

/** The addresses that ssh connects to, unless a proxy or a forwarded port is in between. */
export async function sshAddresses(
  destination: SshDestination,
  serverPort: number,
): Promise<string[]> {
  const target = directTarget(destination);
  if (target?.port !== serverPort) return [];
  const found = await lookup(target.host, { all: true }).catch(() => []);
  return found.map(({ address }) => address);
}
