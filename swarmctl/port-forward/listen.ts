import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { CliError } from '../base/cli-error.ts';
import type { PortMapping } from './mappings.ts';

const NO_IPV6 = ['EADDRNOTAVAIL', 'EAFNOSUPPORT'];
const FREE_PORT_ATTEMPTS = 10;
const REASONS: Readonly<Record<string, string>> = {
  EADDRINUSE: 'another process already listens there',
  EACCES: 'permission denied',
};

export interface LoopbackListener {
  /** `127.0.0.1:5432`, and `[::1]:5432` if the machine has IPv6. */
  readonly addresses: readonly string[];
  close(): void;
}

/** The port must be free on IPv4 and IPv6: otherwise `localhost` could reach another server. */
export async function listenOnLoopback(
  mapping: PortMapping,
  accept: (socket: Socket) => void,
  attempt = 1,
): Promise<LoopbackListener> {
  const servers: Server[] = [];
  const addresses: string[] = [];
  const close = () => {
    for (const server of servers) server.close();
  };
  let port = mapping.local;
  for (const [host, shown] of [
    ['127.0.0.1', '127.0.0.1'],
    ['::1', '[::1]'],
  ]) {
    const server = createServer({ allowHalfOpen: true, noDelay: true }, accept);
    try {
      await once(server.listen(port, host), 'listening');
    } catch (error) {
      const { code = '', message } = error as NodeJS.ErrnoException;
      if (host === '::1' && NO_IPV6.includes(code)) break;
      close();
      if (mapping.local === 0 && attempt < FREE_PORT_ATTEMPTS)
        return listenOnLoopback(mapping, accept, attempt + 1);
      throw new CliError(
        `cannot listen on ${shown}:${port}: ${REASONS[code] ?? message}\nChoose another local port with LOCAL:${mapping.remote}, or any free one with :${mapping.remote}.`,
      );
    }
    port = (server.address() as AddressInfo).port;
    servers.push(server);
    addresses.push(`${shown}:${port}`);
  }
  return { addresses, close };
}
