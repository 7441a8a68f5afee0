import { statSync } from 'node:fs';
import type { Namespaces } from '../namespaces.ts';
import { decodeFlow, type Flow, flowRequest } from '../netlink/flows.ts';
import { NETLINK, NetlinkSocket } from '../netlink/socket.ts';
import { HOST, isKernelError, type Netns } from '../types.ts';
import { openConnector, openListener } from './sockets.ts';

export type { Flow };

/** The relay's kernel access: sockets in another namespace, and the host's conntrack entries. */
export class RelaySockets {
  readonly #namespaces: Namespaces;
  readonly #tracker: NetlinkSocket;

  constructor(namespaces: Namespaces) {
    this.#namespaces = namespaces;
    this.#tracker = namespaces.inside(HOST, () => new NetlinkSocket(NETLINK.NETFILTER));
  }

  /** Changes when the namespace is recreated; undefined if it does not exist. */
  identity(netns: Netns): number | undefined {
    return this.#namespaces.exists(netns) ? statSync(this.#namespaces.path(netns)).ino : undefined;
  }

  /** Listens on all IPv4 and IPv6 addresses. */
  listener(netns: Netns, port: number): number {
    return this.#namespaces.inside(netns, () => openListener(port));
  }

  connector(netns: Netns): number {
    return this.#namespaces.inside(netns, openConnector);
  }

  /**
   * Recovers the client's original flow from the accepted one. The host has applied DNAT, and also SNAT if
   * the client is the host itself.
   */
  beforeHost({ source, destination }: Flow): Flow {
    const answers = flowRequest({ source: destination, destination: source });
    try {
      return decodeFlow(this.#tracker.ask(answers, 'querying conntrack').body);
    } catch (error) {
      // The conntrack entry is gone, as after `conntrack -F`.
      if (isKernelError(error, 'ENOENT')) return { source, destination };
      throw error;
    }
  }

  close(): void {
    this.#tracker.close();
  }
}
