import { connect } from 'node:tls';
import type { Clock } from '../../../../common/async/clock.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import { withoutBrackets } from '../../../../common/net/ip-port.ts';

const TIMEOUT_MS = 5_000;

/**
 * The certificate that the TLS server at `addr` (host:port) shows, DER. Nothing is verified. Rejects
 * with SWM_UNAVAILABLE when it shows none within 5 s.
 */
export function peerCertificate(
  clock: Pick<Clock, 'setTimer'>,
  addr: string,
  servername: string,
): Promise<Buffer> {
  const { hostname, port } = new URL(`tls://${addr}`);
  const host = withoutBrackets(hostname);
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port: Number(port), servername, rejectUnauthorized: false });
    const fail = (reason: string) => {
      socket.destroy();
      reject(new SwarmError('SWM_UNAVAILABLE', `TLS handshake with ${addr} failed: ${reason}`));
    };
    const timer = clock.setTimer(TIMEOUT_MS, () => fail(`no answer within ${TIMEOUT_MS / 1000} s`));
    socket.on('error', (error) => fail(error.message));
    socket.once('secureConnect', () => {
      const { raw } = socket.getPeerCertificate();
      if (raw) resolve(raw);
      socket.destroy();
    });
    socket.once('close', () => {
      timer.cancel();
      fail('the connection was closed');
    });
  });
}
