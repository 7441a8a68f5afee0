import { type Clock, type Timer, untilNextTick } from '../../../common/async/clock.ts';
import { hostOf, type InterfaceAddress } from '../../machine/addresses.ts';
import type { NodeRecord } from '../node-files.ts';
import { followInterface, hasSameAddresses } from '../relocation.ts';

/** The node must register again before the managers mark it down. */
const POLL_MS = 1_000;

export interface AddressWatchComponents {
  readonly clock: Clock;
  readonly interfaces: () => readonly InterfaceAddress[];
  /** Listing the interfaces is costly, so a poll does it only after a change. */
  readonly changes: { take(): boolean; close(): void };
  readonly record: () => NodeRecord;
  /** Called on every poll until the watch is stopped. */
  readonly onMoved: (record: NodeRecord) => void;
}

/** Notices that a running node's address has been replaced. */
export class AddressWatch {
  readonly #components: AddressWatchComponents;
  /** Addresses that the host had beside the node's, such as a floating IP: none is its successor. */
  #others: ReadonlySet<string> = new Set();
  #present: readonly InterfaceAddress[] | undefined;
  #timer: Timer | undefined;
  /** The advertised address was local, and is gone. */
  isLost = false;

  constructor(components: AddressWatchComponents) {
    this.#components = components;
  }

  start(): void {
    const record = this.#components.record();
    if (!record.advertiseInterface && !record.dataPathInterface) return;
    const others = new Set(this.#components.interfaces().map(({ address }) => address));
    if (others.delete(hostOf(record.advertiseAddr))) this.#others = others;
    others.delete(record.dataPathAddr);
    this.#schedule();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#components.changes.close();
  }

  #schedule(): void {
    const { clock } = this.#components;
    this.#timer = clock.setTimer(untilNextTick(clock, POLL_MS), () => {
      this.#schedule();
      this.#poll();
    });
  }

  #poll(): void {
    const record = this.#components.record();
    let present: readonly InterfaceAddress[];
    try {
      present = this.#addresses();
    } catch {
      return; // Out of file descriptors, for example: the next poll tries again.
    }
    const host = hostOf(record.advertiseAddr);
    this.isLost = !!record.advertiseInterface && !present.some(({ address }) => address === host);
    const followed = followInterface(record, present);
    if (!hasSameAddresses(followed, record)) this.#components.onMoved(followed);
  }

  #addresses(): readonly InterfaceAddress[] {
    const { changes, interfaces } = this.#components;
    if (changes.take()) this.#present = undefined;
    this.#present ??= interfaces().filter(({ address }) => !this.#others.has(address));
    return this.#present;
  }
}
