import { connect } from 'node:net';
import { parseIpPort } from '../../../common/net/ip-port.ts';

/** Covers the kernel's SYN retransmission after 1 s, in case of packet loss or a brief outage. */
const PROBE_TIMEOUT_MS = 1_400;

/**
 * Whether the host at `address` (host:port) is up: it accepts or refuses a TCP connection. A host
 * that is powered off does neither.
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
    // Timers run before socket I/O, so a stalled process may not have read the response yet.
    socket.setTimeout(PROBE_TIMEOUT_MS, () => setImmediate(answer, false));
    socket.once('connect', () => answer(true));
    socket.once('error', ({ code }: NodeJS.ErrnoException) => answer(code === 'ECONNREFUSED'));
  });
}
