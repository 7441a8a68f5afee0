import { closeSync } from 'node:fs';
import { describe } from './describe.ts';
import type { Namespaces } from './namespaces.ts';
import type { NetlinkRequest } from './netlink/message.ts';
import type { OwnEntries } from './netlink/own-entries.ts';
import { deleteLinkRequest, requestsOf } from './netlink/requests.ts';
import { NetlinkSocket } from './netlink/socket.ts';
import { findInterface, interfaceIndex } from './syscalls.ts';
import { isKernelError, type LinkOp, type Netns } from './types.ts';

/** The errors that `tryApply` and `delete` ignore: the object is already as wanted. */
const GONE = ['ENODEV', 'ENOENT', 'ESRCH', 'EADDRNOTAVAIL', 'EEXIST'];

/** Bounds the time for which a batch is encoded without yielding. */
const BATCH_OPS_MAX = 64;

/** Changes links, addresses, routes, rules and neighbours over rtnetlink. */
export class LinkWriter {
  readonly #namespaces: Namespaces;
  readonly #ownEntries: OwnEntries;

  constructor(namespaces: Namespaces, ownEntries: OwnEntries) {
    this.#namespaces = namespaces;
    this.#ownEntries = ownEntries;
  }

  apply(netns: Netns, ops: readonly LinkOp[]): Promise<void> {
    return this.#apply(netns, ops, []);
  }

  async tryApply(netns: Netns, ops: readonly LinkOp[]): Promise<void> {
    try {
      await this.#apply(netns, ops, GONE);
    } catch (error) {
      if (!isKernelError(error, 'ENOENT')) throw error;
    }
  }

  async delete(netns: Netns, names: readonly string[]): Promise<void> {
    if (names.length === 0 || !this.#namespaces.exists(netns)) return;
    const opened = this.#namespaces.inside(netns, () => ({
      socket: new NetlinkSocket(),
      links: names.flatMap((name) => existingLink(name)),
    }));
    try {
      for (const { name, index } of opened.links) {
        try {
          await opened.socket.request(deleteLinkRequest(index), `deleting ${name}`);
        } catch (error) {
          if (!isKernelError(error, ...GONE)) throw error;
        }
      }
    } finally {
      opened.socket.close();
    }
  }

  /**
   * Names are looked up one operation after the other, since an earlier one may have made what a
   * later one names; descriptors of other namespaces are opened first, in the host's view.
   */
  async #apply(netns: Netns, ops: readonly LinkOp[], forgiven: readonly string[]): Promise<void> {
    if (ops.length === 0) return;
    if (ops.length <= BATCH_OPS_MAX && ops.every(isBatchable))
      return this.#applyBatch(netns, ops, forgiven);
    const open = new Map<Netns, number>();
    let socket: NetlinkSocket | undefined;
    try {
      for (const name of [netns, ...ops.flatMap(otherNamespaces)]) {
        if (!open.has(name)) open.set(name, this.#namespaces.open(name));
      }
      const fd = open.get(netns) ?? -1;
      const lookup = { index: interfaceIndex, netns: (name: string) => open.get(name) ?? -1 };
      socket = this.#namespaces.enter(fd, () => new NetlinkSocket());
      for (const op of ops) {
        try {
          this.#ownEntries.add(netns, op);
          const requests = requestsOf(op, lookup);
          for (;;) {
            const { done, value } = this.#namespaces.enter(fd, () => requests.next());
            if (done) break;
            await socket.request(value, describeIn(netns, op));
          }
        } catch (error) {
          if (forgiven.length === 0 || !isKernelError(error, ...forgiven)) throw error;
        }
      }
    } finally {
      socket?.close();
      for (const fd of open.values()) closeSync(fd);
    }
  }

  /** Sends all requests in one round trip. Later ones are made even if an earlier one fails. */
  async #applyBatch(
    netns: Netns,
    ops: readonly LinkOp[],
    forgiven: readonly string[],
  ): Promise<void> {
    // A lookup opens a socket, and most operations of a batch name the same device.
    const indexes = new Map<string, number>();
    const index = (name: string) => {
      if (!indexes.has(name)) indexes.set(name, interfaceIndex(name));
      return indexes.get(name) as number;
    };
    const lookup = { index, netns: () => -1 };
    const isForgiven = (error: unknown) => forgiven.length > 0 && isKernelError(error, ...forgiven);
    const batch: { op: LinkOp; request: NetlinkRequest }[] = [];
    const socket = this.#namespaces.inside(netns, () => {
      for (const op of ops) {
        try {
          this.#ownEntries.add(netns, op);
          for (const request of requestsOf(op, lookup)) batch.push({ op, request });
        } catch (error) {
          if (!isForgiven(error)) throw error;
        }
      }
      return new NetlinkSocket();
    });
    try {
      const errors = await socket.requests(
        batch.map(({ request }) => request),
        (at) => describeIn(netns, batch[at]?.op as LinkOp),
      );
      const failure = errors.find((error) => error && !isForgiven(error));
      if (failure) throw failure;
    } finally {
      socket.close();
    }
  }
}

/** Configures an existing device, so its lookups do not depend on earlier operations. */
function isBatchable(op: LinkOp): boolean {
  if (op.op === 'set-link') return op.up === true && !op.master;
  return ['add-address', 'add-ndp-proxy', 'set-route', 'set-neighbour', 'set-fdb'].includes(op.op);
}

function describeIn(netns: Netns, op: LinkOp): string {
  return `${describe(op)}${netns ? ` in ${netns}` : ''}`;
}

function otherNamespaces(op: LinkOp): string[] {
  if (op.op === 'add-veth') return [op.peer.netns];
  return op.op === 'add-vxlan' || op.op === 'add-wireguard' ? [op.netns] : [];
}

function existingLink(name: string): { name: string; index: number }[] {
  const index = findInterface(name);
  return index === undefined ? [] : [{ name, index }];
}
