import type { Steps } from '../../common/async/time-slices.ts';
import * as is from '../../common/system/storage/shape.ts';
import { StoredFormat } from '../../common/system/storage/stored-format.ts';

const STATUS_CLASSES = ['1xx', '2xx', '3xx', '4xx', '5xx'];

/** Responses by status class. */
export type Responses = Readonly<Record<string, number>>;

/** One backend in one worker. */
export interface BackendSample {
  readonly responses: Responses;
  /** Includes open WebSockets. */
  readonly activeRequests: number;
  readonly serversUp: number;
  readonly latencyMs: number;
  /** A lower bound: HAProxy counts the retry of a sent request twice, and that of a connection once. */
  readonly retries: number;
}

/** The responses of the workers that have exited, by backend name. */
export interface Totals {
  readonly backends: Record<string, Responses>;
}

export const TOTALS_FORMAT = new StoredFormat<Totals>({
  shape: is.object({ backends: is.mapOf(is.mapOf(is.number)) }),
});

export const SHOW_BACKENDS = 'show stat -1 2 -1';

/** Reads the reply to `SHOW_BACKENDS`. The columns that it uses precede any with quoted text. */
export function* parseSamples(csv: string): Steps<Map<string, BackendSample>> {
  const [header = '', ...rows] = csv.split('\n');
  const columns = new Map(header.split(',').map((name, index) => [name, index]));
  const samples = new Map<string, BackendSample>();
  for (const row of rows) {
    const fields = row.split(',');
    const value = (name: string): number => Number(fields[columns.get(name) ?? -1]) || 0;
    samples.set(fields[0] ?? '', {
      responses: Object.fromEntries(STATUS_CLASSES.map((name) => [name, value(`hrsp_${name}`)])),
      activeRequests: value('scur'),
      serversUp: value('act'),
      latencyMs: value('rtime'),
      retries: Math.ceil((value('wretr') + value('wredis')) / 2),
    });
    yield;
  }
  return samples;
}

export function sumResponses(parts: readonly (Responses | undefined)[]): Responses {
  const sum = (name: string): number =>
    parts.reduce((total, part) => total + (part?.[name] ?? 0), 0);
  return Object.fromEntries(STATUS_CLASSES.map((name) => [name, sum(name)]));
}

export function requestCount(responses: Responses): number {
  return Object.values(responses).reduce((total, count) => total + count, 0);
}
