import { closeSync } from 'node:fs';
import { syscall } from '../syscalls.ts';
import { joinGroups, pollfds } from './changes.ts';
import { RTMGRP } from './constants.ts';
import { NETLINK, openNetlink } from './socket.ts';

const GROUPS = RTMGRP.LINK | RTMGRP.IPV4_IFADDR | RTMGRP.IPV6_IFADDR;

/** Tells in one system call whether the links or addresses of this process's namespace have changed. */
export class AddressChanges {
  #socket: { readonly fd: number; readonly polled: Buffer } | undefined;

  /** True on the first call, and after a change since the previous call. */
  take(): boolean {
    if (this.#socket && syscall('poll', this.#socket.polled, 1, 0) === 0) return false;
    // A new socket is cheaper than reading a burst of notifications.
    this.close();
    const fd = joinGroups(openNetlink(NETLINK.ROUTE), GROUPS);
    this.#socket = { fd, polled: pollfds([fd]) };
    return true;
  }

  close(): void {
    if (this.#socket) closeSync(this.#socket.fd);
    this.#socket = undefined;
  }
}
