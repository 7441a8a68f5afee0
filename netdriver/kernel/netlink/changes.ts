import { closeSync } from 'node:fs';
import type { Namespaces } from '../namespaces.ts';
import { syscall } from '../syscalls.ts';
import { isKernelError, type Netns } from '../types.ts';
import { RTMGRP } from './constants.ts';
import { XFRM_GROUPS, XFRM_MSG } from './ipsec.ts';
import { decodeMessages, type NetlinkReply, u32 } from './message.ts';
import { generationOf } from './nftables.ts';
import type { OwnEntries } from './own-entries.ts';
import { NETLINK, openNetlink } from './socket.ts';

const AF_NETLINK = 16;
export const MSG_DONTWAIT = 0x40;
const POLLIN = 1;
const POLLFD_BYTES = 8;
const SOL_SOCKET = 1;
const SO_RCVBUFFORCE = 33;
/** An overflow causes a full comparison, so a burst of our own changes must fit. Memory is used on demand. */
const QUEUE_BYTES = 4 * 1024 * 1024;
export const RECEIVE_BYTES = 64 * 1024;

/** Notifications that the kernel sends to whoever joined a group. */
export interface ChangeSource {
  /** One of `NETLINK`. */
  readonly protocol: number;
  /** Bits of the groups, for `sockaddr_nl`. */
  readonly groups: number;
  /** Whether the message tells of a change that somebody decided, and not this program. */
  readonly matters: (message: NetlinkReply, netns: Netns) => boolean;
  /** A namespace counts as changed when its subscription starts, because earlier notifications are lost. */
  readonly startsChanged?: boolean;
}

/** Transactions of nftables, but for those that `isOwn` knows by their number. */
export function nftablesChanges(
  isOwn: (netns: Netns, generation: number) => boolean,
): ChangeSource {
  return {
    protocol: NETLINK.NETFILTER,
    groups: 1 << 6,
    matters: (message, netns) => {
      const generation = generationOf(message);
      return generation !== undefined && !isOwn(netns, generation);
    },
  };
}

/** Devices, addresses, routes and policy rules, except our own host routes and VIPs. */
export function routeChanges(own: OwnEntries): ChangeSource {
  return {
    protocol: NETLINK.ROUTE,
    groups: Object.values(RTMGRP).reduce((all, group) => all | group, 0) & ~RTMGRP.NEIGH,
    matters: (message, netns) => !own.explainsRoute(netns, message),
  };
}

/** External changes of permanent neighbours and of the FDB entries of VXLAN devices. */
export function peerChanges(own: OwnEntries): ChangeSource {
  return {
    protocol: NETLINK.ROUTE,
    groups: RTMGRP.NEIGH,
    matters: (message, netns) => !own.explainsPeer(netns, message),
    startsChanged: true,
  };
}

/**
 * Policies of IPsec that were removed, and everything at once, as other programs for IPsec do when they start.
 * This program replaces policies and removes single states.
 */
export const ipsecRemovals: ChangeSource = {
  protocol: NETLINK.XFRM,
  groups: XFRM_GROUPS,
  matters: ({ type }) =>
    [XFRM_MSG.DELPOLICY, XFRM_MSG.FLUSHSA, XFRM_MSG.FLUSHPOLICY].some(
      (removal) => removal === type,
    ),
};

/**
 * Hears which namespaces change, by a socket in each that gets the kernel's notifications. They are
 * looked at when somebody asks: one system call for all of them, since Node can wait for sockets of
 * a few families only. A socket keeps its namespace alive, so it must go before the namespace can.
 */
export class ChangeFeed {
  readonly #namespaces: Namespaces;
  readonly #source: ChangeSource;
  readonly #sockets = new Map<Netns, number>();
  readonly #received = Buffer.alloc(RECEIVE_BYTES);
  /** The argument of `poll` for all sockets, until one is opened or closed. */
  #polled: Buffer | undefined;

  constructor(namespaces: Namespaces, source: ChangeSource) {
    this.#namespaces = namespaces;
    this.#source = source;
  }

  /**
   * Those of the namespaces that changed since the call before. The first call with a namespace
   * begins to take note of it, the first without it ends that.
   */
  read(names: readonly Netns[]): Netns[] {
    const wanted = new Set(names);
    for (const name of this.#sockets.keys()) if (!wanted.has(name)) this.forget(name);
    const unwatched = [...wanted].filter((name) => !this.#sockets.has(name));
    const changed = this.#readable().filter((name) => this.#hasNews(name));
    // What else waits there goes with the socket. One that lost its name could not be opened again.
    for (const name of changed) if (this.#namespaces.exists(name)) this.forget(name);
    for (const name of wanted) if (!this.#sockets.has(name)) this.#open(name);
    if (!this.#source.startsChanged) return changed;
    return [...changed, ...unwatched.filter((name) => this.#sockets.has(name))];
  }

  /** The socket keeps a namespace alive that lost its name; false when there is none. */
  restore(name: Netns): boolean {
    const fd = this.#sockets.get(name);
    if (fd === undefined || this.#namespaces.exists(name)) return false;
    this.#namespaces.restore(name, fd);
    return true;
  }

  forget(name: Netns): void {
    const fd = this.#sockets.get(name);
    if (fd === undefined) return;
    this.#sockets.delete(name);
    this.#polled = undefined;
    closeSync(fd);
  }

  #open(name: Netns): void {
    if (!this.#namespaces.exists(name)) return;
    const fd = listenToGroups(this.#namespaces, name, this.#source);
    this.#sockets.set(name, fd);
    this.#polled = undefined;
    try {
      syscall('setsockopt', fd, SOL_SOCKET, SO_RCVBUFFORCE, u32(QUEUE_BYTES), 4);
    } catch (error) {
      // In a user namespace, the default size must do.
      if (!isKernelError(error, 'EPERM')) throw error;
    }
  }

  #readable(): Netns[] {
    this.#polled ??= pollfds([...this.#sockets.values()]);
    const [polled, { size }] = [this.#polled, this.#sockets];
    if (size === 0 || syscall('poll', polled, size, 0) === 0) return [];
    const names = [...this.#sockets.keys()];
    return names.filter((_, index) => polled.readUInt16LE(index * POLLFD_BYTES + 6) !== 0);
  }

  /** Reads until something matters or nothing is left. */
  #hasNews(name: Netns): boolean {
    const fd = this.#sockets.get(name) ?? -1;
    const polled = pollfds([fd]);
    do {
      try {
        const size = syscall('recv', fd, this.#received, RECEIVE_BYTES, MSG_DONTWAIT);
        const messages = decodeMessages(this.#received.subarray(0, size));
        if (messages.some((message) => this.#source.matters(message, name))) return true;
      } catch (error) {
        // More came than there was room for.
        if (isKernelError(error, 'ENOBUFS')) return true;
        throw error;
      }
    } while (syscall('poll', polled, 1, 0) > 0);
    return false;
  }
}

/** A socket of a namespace that hears what the kernel tells some groups. */
export function listenToGroups(
  namespaces: Namespaces,
  name: Netns,
  { groups, protocol }: Pick<ChangeSource, 'groups' | 'protocol'>,
): number {
  const fd = namespaces.inside(name, () => openNetlink(protocol));
  return joinGroups(fd, groups);
}

export function joinGroups(fd: number, groups: number): number {
  // struct sockaddr_nl: the kernel chooses the port.
  const address = Buffer.alloc(12);
  address.writeUInt16LE(AF_NETLINK, 0);
  address.writeUInt32LE(groups, 8);
  syscall('bind', fd, address, address.length);
  return fd;
}

/** struct pollfd, one after the other. */
export function pollfds(fds: readonly number[]): Buffer {
  const result = Buffer.alloc(fds.length * POLLFD_BYTES);
  for (const [index, fd] of fds.entries()) {
    result.writeInt32LE(fd, index * POLLFD_BYTES);
    result.writeUInt16LE(POLLIN, index * POLLFD_BYTES + 4);
  }
  return result;
}
