import type { AuditEvent } from '../../common/api/access/audit.ts';
import type { Clock, Timer } from '../../common/async/clock.ts';
import { AUDIT_LIMITS } from '../../common/limits/audit.ts';

const WINDOW_MS = 10_000;
const OTHERS = '';

interface Client {
  readonly identity: Pick<AuditEvent, 'User' | 'Role' | 'Via' | 'From'>;
  count: number;
}

/**
 * Rate-limits refusals, which anyone can cause. A flood would evict the other refusals, and make
 * journald drop the daemon's other lines.
 */
export class RefusalLimiter {
  readonly #clock: Clock;
  readonly #onSummary: (summary: AuditEvent) => void;
  readonly #clients = new Map<string, Client>();
  #windowEnd = Number.NEGATIVE_INFINITY;
  #timer: Timer | undefined;

  constructor(clock: Clock, onSummary: (summary: AuditEvent) => void) {
    this.#clock = clock;
    this.#onSummary = onSummary;
  }

  /** Whether to record the refusal. The others are summarized at the end of the window. */
  admit({ User, Role, Via, From }: AuditEvent): boolean {
    const now = this.#clock.monotonic();
    if (now >= this.#windowEnd) {
      this.flush();
      this.#windowEnd = now + WINDOW_MS;
    }
    const own = `${User}\n${From}`;
    const isTracked =
      this.#clients.has(own) || this.#clients.size < AUDIT_LIMITS.refusedClients.max;
    const key = isTracked ? own : OTHERS;
    const identity = isTracked ? { User, Role, Via, From } : { User: '', Via };
    const client = this.#clients.get(key) ?? { identity, count: 0 };
    this.#clients.set(key, client);
    if (++client.count <= AUDIT_LIMITS.refusals.max) return true;
    this.#timer ??= this.#clock.setTimer(this.#windowEnd - now, () => this.flush());
    return false;
  }

  /** Ends the window. */
  flush(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    for (const { identity, count } of this.#clients.values()) {
      const omitted = count - AUDIT_LIMITS.refusals.max;
      if (omitted <= 0) continue;
      const Detail = `${omitted} more refusals`;
      this.#onSummary({ ...identity, Action: 'audit.suppress', Detail, Outcome: 'refused' });
    }
    this.#clients.clear();
  }
}
