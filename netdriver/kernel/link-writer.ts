import { closeSync } from 'node:fs';
import type { Namespaces } from './namespaces.ts';
import type { NetlinkRequest } from './netlink/message.ts';
import type { OwnEntries } from './netlink/own-entries.ts';
import { deleteLinkRequest, requestsOf } from './netlink/requests.ts';
import { NetlinkSocket } from './netlink/socket.ts';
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
    const socket = this.#open(netns);
    try {
      for (const name of names) {
        try {
          await socket.request(deleteLinkRequest(socket.indexOf(name)), `deleting ${name}`);
        } catch (error) {
          if (!isKernelError(error, ...GONE)) throw error;
        }
      }
    } finally {
      socket.close();
    }
  }

  #open(netns: Netns): NetlinkSocket {
    return this.#namespaces.inside(netns, () => new NetlinkSocket());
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
    const socket = this.#open(netns);
    try {
      for (const name of ops.flatMap(otherNamespaces)) {
        if (!open.has(name)) open.set(name, this.#namespaces.open(name));
      }
      const lookup = {
        index: (name: string) => socket.indexOf(name),
        netns: (name: string) => open.get(name) ?? -1,
      };
      for (const op of ops) {
        try {
          this.#ownEntries.add(netns, op);
          for (const request of requestsOf(op, lookup))
            await socket.request(request, describeIn(netns, op));
        } catch (error) {
          if (forgiven.length === 0 || !isKernelError(error, ...forgiven)) throw error;
        }
      }
    } finally {
      socket.close();
      for (const fd of open.values()) closeSync(fd);
    }
  }

  /** Sends all requests in one round trip. Later ones are made even if an earlier one fails. */
  async #applyBatch(
    netns: Netns,
    ops: readonly LinkOp[],
    forgiven: readonly string[],
  ): Promise<void> {
    const socket = this.#open(netns);
    // Most operations of a batch name the same device.
    const indexes = new Map<string, number>();
    const index = (name: string) => {
      if (!indexes.has(name)) indexes.set(name, socket.indexOf(name));
      return indexes.get(name) as number;
    };
    const lookup = { index, netns: () => -1 };
    const isForgiven = (error: unknown) => forgiven.length > 0 && isKernelError(error, ...forgiven);
    const batch: { op: LinkOp; request: NetlinkRequest }[] = [];
    try {
      for (const op of ops) {
        try {
          this.#ownEntries.add(netns, op);
          for (const request of requestsOf(op, lookup)) batch.push({ op, request });
        } catch (error) {
          if (!isForgiven(error)) throw error;
        }
      }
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

/** An operation in words, for errors and the log. */
function describe(op: LinkOp): string {
  const { op: verb, ...rest } = op;
  const words = Object.entries(rest).map(([key, value]) =>
    typeof value === 'object' ? JSON.stringify(value) : `${key} ${value}`,
  );
  return `${verb} ${words.join(' ')}`;
}
