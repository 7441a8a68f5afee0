import { type Clock, sleep, type Timer } from '../../../common/async/clock.ts';
import { within } from '../../../common/async/deadline.ts';
import { newId } from '../../../common/base/ids.ts';
import { type Random, shuffled } from '../../../common/base/random.ts';
import { errorCode } from '../../../common/base/system-errors.ts';
import type { Logger } from '../../../common/log/logger.ts';
import type { AddressCall, AddressMessage } from '../../../netdriver/index.ts';
import type { GossipPeer } from '../../../proto/gen/swarm/dispatcher.ts';

/** Delays the start of a node whose peers are all unreachable, or whose address has changed. */
const CALL_TIMEOUT_MS = 1_000;
const PEERS_ASKED = 3;
/** After a boot, the original's host may be up before its daemon. */
const BOOT_WAIT_MS = 10_000;
const BOOT_CALL_TIMEOUT_MS = 3_000;
const BOOT_RETRY_MS = 500;
/** A refused clone calls every few seconds. */
const CLONE_TIMEOUT_MS = 12_000;
const CLONES_MAX = 16;

export interface CloneDetectorComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly call: AddressCall;
  /** `clones` has changed. */
  readonly onClones: () => void;
}

/**
 * Tells a clone from a machine that has moved. Everything on disk may have been copied, so the only
 * proof is another daemon that answers with this node's gossip key.
 */
export class CloneDetector {
  readonly #components: CloneDetectorComponents;
  readonly #peerId: string;
  readonly #nonce: string;
  readonly #clones = new Map<string, Timer>();
  readonly #stopped = new AbortController();

  constructor(components: CloneDetectorComponents, init: { readonly peerId: string }) {
    this.#components = components;
    this.#peerId = init.peerId;
    this.#nonce = newId(components.random);
  }

  /** The IP addresses of the clones that have called lately. */
  get clones(): string[] {
    return [...this.#clones.keys()].sort();
  }

  stop(): void {
    this.#stopped.abort();
    for (const timer of this.#clones.values()) timer.cancel();
  }

  /** The gossip address that other nodes have for this one; undefined if none answers. */
  knownAt(peers: readonly GossipPeer[]): Promise<string | undefined> {
    const asked = shuffled(this.#components.random, peers).slice(0, PEERS_ASKED);
    return Promise.any(asked.map((peer) => this.#call(peer, {}, CALL_TIMEOUT_MS))).then(
      ({ knownAt }) => knownAt,
      () => undefined,
    );
  }

  /** Whether another daemon runs as this node at the gossip address `addr`. */
  async isOriginalAt(addr: string, { isBooting = false } = {}): Promise<boolean> {
    const { clock } = this.#components;
    const nonce = this.#nonce;
    const end = clock.monotonic() + (isBooting ? BOOT_WAIT_MS : 0);
    const timeoutMs = isBooting ? BOOT_CALL_TIMEOUT_MS : CALL_TIMEOUT_MS;
    for (;;) {
      try {
        const response = await this.#call({ peerId: this.#peerId, addr }, { nonce }, timeoutMs);
        return response.isOriginal === true;
      } catch (error) {
        if (errorCode(error) !== 'ECONNREFUSED' || clock.monotonic() >= end) return false;
      }
      await sleep(clock, BOOT_RETRY_MS);
    }
  }

  /** Answers a caller at the IP address `clone` that has proven this node's own gossip key. */
  respond({ nonce }: AddressMessage, clone: string, original: string): AddressMessage {
    if (nonce === this.#nonce || this.#stopped.signal.aborted) return {};
    if (this.#clones.has(clone) || this.#clones.size < CLONES_MAX) this.#note(clone, original);
    return { isOriginal: true };
  }

  #note(clone: string, original: string): void {
    const { clock, logger, onClones } = this.#components;
    const known = this.#clones.get(clone);
    known?.cancel();
    const forget = (): void => {
      this.#clones.delete(clone);
      onClones();
    };
    this.#clones.set(clone, clock.setTimer(CLONE_TIMEOUT_MS, forget));
    if (known) return;
    logger.warn({ original, clone }, 'refused a clone of this node');
    onClones();
  }

  #call(
    peer: Parameters<AddressCall>[0],
    request: AddressMessage,
    ms: number,
  ): Promise<AddressMessage> {
    const { clock, call } = this.#components;
    const limit = { ms, late: () => new Error('no response'), signal: this.#stopped.signal };
    return within(clock, limit, (signal) => call(peer, request, signal));
  }
}
