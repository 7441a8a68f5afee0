import { createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorMessage, SwarmError } from '../../common/base/errors.ts';
import { refuseConnection } from '../api/http/early-response.ts';
import type { ListenAddress } from '../api/index.ts';
import type { PassedSocket } from './supervision.ts';

/* systemd keeps listening on a passed socket, so a client that gets no answer waits forever. */

/** Enough to answer the connections that are already queued. */
const BACKLOG_MS = 200;

/** Answers with an error on the passed sockets that the configuration does not use. */
export function refuseUnserved(
  passed: readonly PassedSocket[],
  served: readonly ListenAddress[],
): void {
  for (const { fd, path } of passed) {
    if (served.some((address) => address.kind === 'passed' && address.fd === fd)) continue;
    refuse(fd, `swarmd does not serve ${path}: see its options host, run-dir and cluster-api`);
  }
}

/** Tells the waiting clients why the daemon could not start. */
export async function refuseWaiting(
  passed: readonly PassedSocket[],
  cause: unknown,
): Promise<void> {
  for (const { fd } of passed) refuse(fd, `swarmd could not start: ${errorMessage(cause)}`);
  if (passed.length > 0) await sleep(BACKLOG_MS);
}

function refuse(fd: number, message: string): void {
  const server = createServer((socket) => {
    socket.on('error', () => socket.destroy());
    refuseConnection(socket, new SwarmError('SWM_UNAVAILABLE', message));
  });
  // After a failed start, the API may already listen on the descriptor.
  server.on('error', () => {});
  server.listen({ fd }).unref();
}
