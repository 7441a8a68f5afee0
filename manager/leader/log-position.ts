import { SIDECAR_LABEL } from '../../common/workloads/options/sidecars.ts';
import type { LogMessage, SubscribeLogsRequest } from '../../proto/gen/swarm/logs.ts';

/** The last moment of which lines were told, and how many of that moment. */
interface Mark {
  readonly ms: number;
  readonly ns: number;
  lines: number;
}

/**
 * How far a client has read the logs that it asked for. When whoever tells them is gone, the next one is
 * asked for the rest: what was told comes at most once, and what was not is not passed over.
 */
export class LogPosition {
  readonly #request: SubscribeLogsRequest;
  readonly #begunAt: number;
  /** By container and stream, whose lines come in order. */
  readonly #told = new Map<string, Mark>();
  /** What was told before the interruption, as far as it may still come again. */
  #again = new Map<string, Mark>();

  /** `begunAt`: milliseconds since the epoch. */
  constructor(request: SubscribeLogsRequest, begunAt: number) {
    this.#request = request;
    this.#begunAt = begunAt;
  }

  /** What to ask for after an interruption. */
  rest(): SubscribeLogsRequest {
    this.#again = new Map(Array.from(this.#told, ([key, mark]) => [key, { ...mark }]));
    const { options } = this.#request;
    // Without a limit, nobody knows of which tasks nothing has come yet: they are asked for all.
    if (!options?.tail || (this.#told.size === 0 && options.tail !== NO_LINES))
      return this.#request;
    const lasts = Array.from(this.#told.values(), ({ ms }) => ms);
    const since = Math.max(options.since?.getTime() ?? 0, Math.min(this.#begunAt, ...lasts));
    return { ...this.#request, options: { ...options, tail: 0, since: new Date(since) } };
  }

  /** Those of `messages` that were not told before the interruption. They count as told. */
  fresh(messages: readonly LogMessage[]): LogMessage[] {
    return messages.filter((message) => {
      if (message.gap) return true;
      const key = `${message.context?.taskId}/${message.attrs[SIDECAR_LABEL]}/${message.stream}`;
      const at = { ms: message.timestamp?.getTime() ?? 0, ns: message.timestampNs };
      if (this.#isAgain(key, at)) return false;
      const last = this.#told.get(key);
      if (last && compare(at, last) === 0) last.lines++;
      else this.#told.set(key, { ...at, lines: 1 });
      return true;
    });
  }

  #isAgain(key: string, at: Omit<Mark, 'lines'>): boolean {
    const mark = this.#again.get(key);
    if (!mark) return false;
    const order = compare(at, mark);
    if (order < 0 || (order === 0 && mark.lines-- > 0)) return true;
    this.#again.delete(key);
    return false;
  }
}

/** As `tail`: only what comes from now on. */
const NO_LINES = -1;

function compare(a: Omit<Mark, 'lines'>, b: Omit<Mark, 'lines'>): number {
  return a.ms - b.ms || a.ns - b.ns;
}
