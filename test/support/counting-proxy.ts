import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** A Unix socket in front of a daemon's, which counts the bytes in both directions. */
export class CountingProxy {
  readonly #directory = mkdtempSync(join(tmpdir(), 'swarm-proxy-'));
  readonly #server = createServer({ allowHalfOpen: true });
  readonly #sockets = new Set<Socket>();
  readonly host = `unix://${this.#directory}/api.sock`;
  bytes = 0;
  /** Called after each chunk is counted. */
  onData = (): void => {};

  static async to(socket: string): Promise<CountingProxy> {
    const proxy = new CountingProxy();
    proxy.#server.on('connection', (client) => {
      const daemon = connect({ path: socket.replace('unix://', ''), allowHalfOpen: true });
      proxy.#forward(client, daemon);
      proxy.#forward(daemon, client);
    });
    await once(proxy.#server.listen(proxy.host.replace('unix://', '')), 'listening');
    return proxy;
  }

  disconnect(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  close(): void {
    this.disconnect();
    this.#server.close();
    rmSync(this.#directory, { recursive: true, force: true });
  }

  #forward(from: Socket, to: Socket): void {
    this.#sockets.add(from);
    from.on('close', () => this.#sockets.delete(from)).on('error', () => to.destroy());
    from.pipe(to);
    from.on('data', ({ length }) => {
      this.bytes += length;
      this.onData();
    });
  }
}
