import { statSync } from 'node:fs';
import type { Namespaces } from '../namespaces.ts';
import { decodeFlow, type Flow, flowRequest } from '../netlink/flows.ts';
import { NETLINK, NetlinkSocket } from '../netlink/socket.ts';
import { HOST, isKernelError, type Netns } from '../types.ts';
import { openConnector, openListener } from './sockets.ts';

export type { Flow };

/** What a relay needs of the kernel: sockets in another namespace, and what the host knows of its clients. */
export class RelaySockets {
  readonly #namespaces: Namespaces;
  readonly #tracker: NetlinkSocket;

  constructor(namespaces: Namespaces) {
    this.#namespaces = namespaces;
    this.#tracker = namespaces.inside(HOST, () => new NetlinkSocket(NETLINK.NETFILTER));
  }

  /** Another number when the namespace was made anew; undefined when there is none. */
  identity(netns: Netns): number | undefined {
    return this.#namespaces.exists(netns) ? statSync(this.#namespaces.path(netns)).ino : undefined;
  }

  /** Listens on all addresses, of both families. */
  listener(netns: Netns, port: number): number {
    return this.#namespaces.inside(netns, () => openListener(port));
  }

  connector(netns: Netns): number {
    return this.#namespaces.inside(netns, openConnector);
  }

  /**
   * A connection as its client sees it, from `flow`, as whoever accepted it does: the host has changed its
   * destination on the way, and the source too when it came from the host itself.
   */
  beforeHost({ source, destination }: Flow): Flow {
    const answers = flowRequest({ source: destination, destination: source });
    try {
      return decodeFlow(this.#tracker.ask(answers, 'querying conntrack').body);
    } catch (error) {
      // Forgotten, as by `conntrack -F`.
      if (isKernelError(error, 'ENOENT')) return { source, destination };
      throw error;
    }
  }

  close(): void {
    this.#tracker.close();
  }
}
