import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { pipeline } from 'node:stream/promises';
import { listenError } from '../../../common/net/listen-error.ts';
import { CliError } from '../../base/cli-error.ts';
import { type Context, describeError } from '../../output/context.ts';

const HOST = '127.0.0.1';
/** Any local user can connect, and with ssh:// each connection is a process. */
const CONNECTIONS_MAX = 64;

export interface Tunnel {
  readonly url: string;
  close(): void;
}

/**
 * Forwards a loopback port to the daemon's dashboard. Only the dashboard's login gives a connection
 * any rights, so other local users gain nothing from the port.
 */
export async function openTunnel(
  { api, err }: Pick<Context, 'api' | 'err'>,
  port: number,
): Promise<Tunnel> {
  const sockets = new Set<Socket>();
  let reported = '';
  // The page keeps retrying while the daemon is down.
  const report = (error: unknown): void => {
    const reason = describeError(error);
    if (server.listening && reason !== reported) err.write(`${reason}\n`);
    reported = reason;
  };
  const forward = async (socket: Socket) => {
    const remote = await api.hijack('/dashboard/tunnel');
    reported = '';
    // Browsers reset connections routinely.
    await pipeline(socket, remote, socket).catch(() => {});
    remote.destroy();
  };
  const server = createServer({ noDelay: true }, (socket) => {
    sockets.add(socket);
    socket.on('error', () => socket.destroy()).once('close', () => sockets.delete(socket));
    forward(socket)
      .catch(report)
      .finally(() => socket.destroy());
  });
  server.maxConnections = CONNECTIONS_MAX;
  await once(server.listen(port, HOST), 'listening').catch((cause) => {
    const { message, hint } = listenError(`${HOST}:${port}`, cause, { option: '--port' });
    throw new CliError(`${message}\n${hint}`);
  });
  return {
    url: `http://${HOST}:${(server.address() as AddressInfo).port}`,
    close() {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
