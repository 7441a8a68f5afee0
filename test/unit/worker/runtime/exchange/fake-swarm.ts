import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { connect, createServer, type Socket } from 'node:net';
import type { Members } from '../../../../../worker/index.ts';

/** Members that meet on the loopback; who dials says so in the first byte. */
export class FakeSwarm {
  readonly #nodeIds: string[] = [];
  readonly #ports = new Map<string, number>();
  readonly #open = new Map<string, Set<Socket>>();
  readonly #closing: (() => void)[] = [];

  async join(nodeId: string): Promise<Members> {
    const index = this.#nodeIds.push(nodeId) - 1;
    this.#open.set(nodeId, new Set());
    let accept: ((nodeId: string, connection: Socket) => void) | undefined;
    const server = createServer((socket) => {
      this.#keep(nodeId, socket);
      socket.once('readable', () => {
        const [from = 0] = (socket.read(1) as Buffer | null) ?? [];
        accept?.(this.#nodeIds[from] as string, socket);
      });
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    this.#ports.set(nodeId, (server.address() as AddressInfo).port);
    this.#closing.push(() => server.close());
    return {
      nodeId,
      others: () => [...this.#ports.keys()].filter((other) => other !== nodeId),
      dial: async (other) => {
        const socket = connect(this.#ports.get(other) ?? 1, '127.0.0.1');
        this.#keep(nodeId, socket);
        await once(socket, 'connect');
        socket.write(Buffer.of(index));
        return socket;
      },
      serve: (taken) => {
        accept = taken;
      },
    };
  }

  /** The others hear nothing of it any more. */
  lose(nodeId: string): void {
    this.#ports.delete(nodeId);
    for (const socket of this.#open.get(nodeId) ?? []) socket.destroy();
  }

  close(): void {
    for (const nodeId of this.#nodeIds) this.lose(nodeId);
    for (const close of this.#closing) close();
  }

  #keep(nodeId: string, socket: Socket): void {
    socket.on('error', () => undefined);
    this.#open.get(nodeId)?.add(socket);
  }
}
