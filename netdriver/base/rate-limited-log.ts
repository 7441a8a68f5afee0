import type { Clock } from '../../common/async/clock.ts';
import type { Logger } from '../../common/log/logger.ts';

const INTERVAL_MS = 60_000;

interface Noted {
  readonly since: number;
  more: number;
}

/** Log messages, keyed by the log field that identifies the source. */
const MESSAGES = {
  nodeId: 'rejected gossip from a node',
  containerId: 'dropped DNS queries from a container',
  server: 'dropped responses from a DNS server',
} as const;

/** Logs rejected input, at most one line per source and minute. */
export class RateLimitedLog {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #kind: keyof typeof MESSAGES;
  readonly #sources = new Map<string, Noted>();

  constructor(components: { clock: Clock; logger: Logger }, kind: keyof typeof MESSAGES) {
    this.#clock = components.clock;
    this.#logger = components.logger;
    this.#kind = kind;
  }

  /** `reason` may quote what the source sent: the logger escapes it. */
  add(source: string, reason: string): void {
    const now = this.#clock.monotonic();
    const noted = this.#sources.get(source);
    if (noted && now - noted.since < INTERVAL_MS) {
      noted.more += 1;
      return;
    }
    this.#sources.set(source, { since: now, more: 0 });
    const said = { reason: reason.slice(0, 200), unmentioned: noted?.more ?? 0 };
    this.#logger.warn({ [this.#kind]: source, ...said }, MESSAGES[this.#kind]);
  }

  keep(sources: ReadonlySet<string>): void {
    for (const one of this.#sources.keys()) if (!sources.has(one)) this.#sources.delete(one);
  }
}
