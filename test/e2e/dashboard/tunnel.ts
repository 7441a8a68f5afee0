import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { pipeline } from 'node:stream';
import type { Role } from '../../../common/api/access/roles.ts';
import type { Lab } from '../lab.ts';

/** `swarmctl dashboard` outside the lab, behind a TCP relay that a test can cut. */
export class Tunnel {
  /** The one-time link. */
  readonly link: URL;
  readonly #child: ChildProcess;
  readonly #relay: Server;
  readonly #sockets = new Set<Socket>();
  #isCut = false;

  private constructor(child: ChildProcess, link: string) {
    this.#child = child;
    this.link = new URL(link);
    const port = Number(this.link.port);
    this.#relay = createServer({ noDelay: true }, (socket) => {
      if (this.#isCut) return void socket.destroy();
      this.#sockets.add(socket);
      pipeline(socket, connect(port, '127.0.0.1'), socket, () => this.#sockets.delete(socket));
    });
  }

  static async open(lab: Lab, role: Role): Promise<Tunnel> {
    const args = ['-H', lab.socket(lab.manager), 'dashboard', '--no-open', '--role', role];
    const child = spawn(lab.file(lab.manager, 'bin/swarmctl'), args, {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    for await (const link of createInterface(child.stdout)) {
      const tunnel = new Tunnel(child, link);
      await once(tunnel.#relay.listen(0, '127.0.0.1'), 'listening');
      tunnel.link.port = `${(tunnel.#relay.address() as AddressInfo).port}`;
      return tunnel;
    }
    throw new Error('swarmctl dashboard printed no link');
  }

  cut(): void {
    this.#isCut = true;
    for (const socket of this.#sockets) socket.destroy();
  }

  restore(): void {
    this.#isCut = false;
  }

  close(): void {
    this.cut();
    this.#relay.close();
    this.#child.kill();
  }
}
