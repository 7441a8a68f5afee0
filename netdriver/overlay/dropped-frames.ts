import type { Clock } from '../../common/async/clock.ts';
import type { Logger } from '../../common/log/logger.ts';

/** Between two lines about one sender. */
const INTERVAL_MS = 60 * 60_000;

const MESSAGES = {
  container:
    'dropped spoofed frames from a container: it may only use its own addresses, unless it has ' +
    'the NET_ADMIN capability',
  others:
    'dropped spoofed frames that other hosts sent into this network: they claimed addresses that ' +
    'are not theirs. Restrict the VXLAN port to swarm nodes; on the nodes, check containers with ' +
    'the NET_ADMIN capability',
} as const;

/** Who sends through a port of an overlay's bridge. */
export interface Sender {
  readonly kind: keyof typeof MESSAGES;
  /** For the log; together they are this sender's alone. */
  readonly names: Readonly<Record<string, string | undefined>>;
  /** How many frames were dropped since the rules of the port were written. */
  readonly dropped: number;
}

interface Noted {
  readonly dropped: number;
  readonly unmentioned: number;
  readonly saidAt: number;
  readonly seenAt: number;
}

/** Says in the log whose frames the bridges of overlays drop: a line per sender and hour. */
export class DroppedFrames {
  readonly #clock: Clock;
  readonly #logger: Logger;
  /** Those that something was dropped of. They stay for an hour: a container may start again and again. */
  readonly #noted = new Map<string, Noted>();

  constructor(components: { readonly clock: Clock; readonly logger: Logger }) {
    this.#clock = components.clock;
    this.#logger = components.logger;
  }

  note(senders: readonly Sender[]): void {
    const now = this.#clock.monotonic();
    for (const sender of senders) {
      const key = Object.values(sender.names).join(' ');
      const before = this.#noted.get(key);
      if (before || sender.dropped > 0) this.#noted.set(key, this.#next(sender, before, now));
    }
    for (const [key, { seenAt }] of this.#noted) {
      if (now - seenAt >= INTERVAL_MS) this.#noted.delete(key);
    }
  }

  #next({ kind, names, dropped }: Sender, before: Noted | undefined, seenAt: number): Noted {
    const { unmentioned = 0, saidAt = Number.NEGATIVE_INFINITY, dropped: old = 0 } = before ?? {};
    // Fewer than before: the rules were written anew.
    const frames = unmentioned + (dropped < old ? dropped : dropped - old);
    if (frames === 0 || seenAt - saidAt < INTERVAL_MS) {
      return { dropped, unmentioned: frames, saidAt, seenAt };
    }
    this.#logger.warn({ ...names, frames }, MESSAGES[kind]);
    return { dropped, unmentioned: 0, saidAt: seenAt, seenAt };
  }
}
