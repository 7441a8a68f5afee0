import { randomBytes } from 'node:crypto';
import type { AuditEvent, AuditRecord, AuditRecorder } from '../../common/api/access/audit.ts';
import type { Clock } from '../../common/async/clock.ts';
import type { Startable } from '../../common/async/startable.ts';
import { errorMessage, isSwarmError } from '../../common/base/errors.ts';
import { AUDIT_LIMITS } from '../../common/limits/audit.ts';
import type { Logger } from '../../common/log/logger.ts';
import type { ChangeStamp } from './change-record.ts';
import { boundedField } from './field.ts';
import { type AuditQuery, type AuditResult, matcherOf, newest } from './query.ts';
import { RefusalLimiter } from './refusal-limiter.ts';
import { SegmentLog } from './segment-log.ts';

/** Each has its own files and retention, so that a flood of one evicts none of the others. */
type Category = 'changes' | 'reads' | 'failures' | 'refusals';

export interface AuditLogComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly hostname: () => string;
}

interface RecordOptions {
  readonly isRead?: boolean;
  /** The record shares this ID and time with its copy in the store, so a query selects both. */
  readonly stamp?: ChangeStamp | undefined;
}

/** The audit records of the requests that this node received: on disk, and in the daemon's log. */
export class AuditLog implements AuditRecorder, Startable {
  readonly #components: AuditLogComponents;
  readonly #logs: Readonly<Record<Category, SegmentLog>>;
  readonly #limiter: RefusalLimiter;
  readonly #idPrefix = randomBytes(6).toString('hex');
  #sequence = 0;

  constructor(components: AuditLogComponents, directory: string) {
    this.#components = components;
    const log = (name: Category, { max }: { max: number } = AUDIT_LIMITS.otherBytes) =>
      new SegmentLog(components, { directory, name, maxBytes: max });
    this.#logs = {
      changes: log('changes', AUDIT_LIMITS.changeBytes),
      reads: log('reads'),
      failures: log('failures'),
      refusals: log('refusals'),
    };
    this.#limiter = new RefusalLimiter(components.clock, (summary) =>
      this.#append('refusals', summary),
    );
  }

  /** An unreadable directory does not stop the daemon. */
  async start(): Promise<void> {
    const logs = Object.values(this.#logs);
    for (const log of logs) {
      await log.open().catch((error: unknown) => {
        this.#components.logger.error(`cannot read the audit log: ${errorMessage(error)}`);
      });
    }
    this.#sequence = Math.max(...logs.map(({ lastSequence }) => lastSequence));
  }

  async stop(): Promise<void> {
    this.#limiter.flush();
    await Promise.all(Object.values(this.#logs).map((log) => log.close()));
  }

  stampChange(): ChangeStamp {
    const time = this.#advance().toISOString();
    const sequence = this.#sequence;
    return {
      id: `${this.#idPrefix}-${sequence}`,
      time,
      node: this.#components.hostname(),
      sequence,
    };
  }

  record(event: AuditEvent, { isRead = false, stamp }: RecordOptions = {}): void {
    // A viewer's logins must not be able to evict changes.
    const isChange = !isRead && event.Role !== 'viewer';
    if (event.Outcome === 'ok') this.#append(isChange ? 'changes' : 'reads', event, stamp);
    else if (event.Outcome !== 'refused') this.#append('failures', event, stamp);
    else if (this.#limiter.admit(event)) this.#append('refusals', event, stamp);
  }

  async read(query: AuditQuery): Promise<AuditResult> {
    const { limit, since = 0 } = query;
    const cursor = this.#sequence;
    const after = Math.max(query.after ?? 0, Math.floor(since) * 1_000 - 1);
    const matches = matcherOf(query);
    const logs = Object.values(this.#logs);
    const problems = new Set(logs.flatMap((log) => log.problems));
    const onUnreadable = (error: unknown) => void problems.add(unreadableText(error));
    let found: AuditRecord[] = [];
    for (const log of logs) {
      const enough = found.length + limit + 1;
      for await (const batch of log.newestFirst(after, onUnreadable)) {
        found = found.concat(batch.filter((one) => one.Sequence <= cursor && matches(one)));
        if (found.length >= enough) break;
      }
    }
    const isTruncated = found.length > limit;
    return { records: newest(found, limit), isTruncated, cursor, problems: [...problems] };
  }

  /** Takes the next sequence number, and returns the time. */
  #advance(): Date {
    const now = Math.floor(this.#components.clock.now());
    // At least the time in microseconds: `since` can skip old segments by their names, and cursors
    // stay valid if the files are lost.
    this.#sequence = Math.max(this.#sequence + 1, now * 1_000);
    return new Date(now);
  }

  #append(category: Category, event: AuditEvent, stamp?: ChangeStamp): void {
    const { hostname, logger } = this.#components;
    const now = this.#advance();
    const fields = bounded(event);
    const record = {
      Time: stamp?.time ?? now.toISOString(),
      Node: hostname(),
      Sequence: this.#sequence,
      ...(stamp && { ID: stamp.id }),
      ...fields,
    };
    this.#logs[category].append(record, stamp !== undefined && event.Outcome === 'ok');
    const { Action, Outcome } = fields;
    const details: Record<string, unknown> = {};
    for (const key of Object.keys(fields) as (keyof AuditEvent)[]) {
      if (key !== 'Action' && key !== 'Outcome') details[key.toLowerCase()] = fields[key];
    }
    const level = Outcome === 'refused' ? 'warn' : 'info';
    logger[level](details, `${Action} ${Outcome}`);
  }
}

function bounded(event: AuditEvent): AuditEvent {
  const fields: Record<string, string> = {};
  for (const key of Object.keys(event) as (keyof AuditEvent)[]) {
    const text = event[key] ?? '';
    if (text || key === 'User') fields[key] = boundedField(text);
  }
  return fields as unknown as AuditEvent;
}

function unreadableText(error: unknown): string {
  if (isSwarmError(error, 'SWM_DAMAGED')) return 'damaged records were skipped';
  if (isSwarmError(error, 'SWM_NEWER_FORMAT')) return 'records of a newer release were skipped';
  return `cannot read the audit log: ${errorMessage(error)}`;
}
