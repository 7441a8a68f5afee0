import { connect } from 'node:net';
import { parseIpPort } from '../../common/net/ip-port.ts';

/** The kernel asks again after a second: a packet may be lost, or the machine back by then. */
const PROBE_TIMEOUT_MS = 1_400;

/**
 * Whether the machine at `address` (host:port) is up: it takes a TCP connection or refuses it. One that
 * has no power does neither.
 */
export function isHostUp(address: string): Promise<boolean> {
  const target = parseIpPort(address);
  if (!target) return Promise.resolve(false);
  return new Promise((resolve) => {
    const socket = connect({ host: target.ip, port: target.port });
    const answer = (isUp: boolean) => {
      socket.destroy();
      resolve(isUp);
    };
    // Timers come before sockets: a process that was kept waiting has yet to read the answer.
    socket.setTimeout(PROBE_TIMEOUT_MS, () => setImmediate(answer, false));
    socket.once('connect', () => answer(true));
    socket.once('error', ({ code }: NodeJS.ErrnoException) => answer(code === 'ECONNREFUSED'));
  });
}
