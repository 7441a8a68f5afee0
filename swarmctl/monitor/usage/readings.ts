import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import type { NodeReading } from '../../../common/api/health/usage.ts';
import type { ApiClient } from '../../client/client.ts';
import { queryEveryNode } from '../../client/every-node.ts';
import type { Context } from '../../output/context.ts';

export interface Readings {
  readonly now: readonly NodeReading[];
  /** Empty at first: then there are no rates. */
  readonly before: readonly NodeReading[];
}

const PATH = '/cluster/usage';
const INTERVAL_MS = 2_000;
const FIRST_INTERVAL_MS = 1_000;

/** One reading of all nodes after the other, for as long as somebody wants them. */
export async function* usageReadings(
  context: Context,
  signal?: AbortSignal,
): AsyncGenerator<Readings, never> {
  const first = await queryEveryNode(context.api, (api) => ask(api, signal));
  let now = first.answer;
  let before: readonly NodeReading[] = [];
  for (;;) {
    yield { now, before };
    const ms = before.length === 0 ? FIRST_INTERVAL_MS : INTERVAL_MS;
    await delay(ms, undefined, signal ? { signal } : {});
    before = now;
    now = await ask(first.api, signal);
  }
}

/** The first that have rates. */
export async function usageWithRates(context: Context): Promise<Readings> {
  const readings = usageReadings(context);
  await readings.next();
  const { value } = await readings.next();
  return value;
}

async function ask(api: ApiClient, signal?: AbortSignal): Promise<readonly NodeReading[]> {
  const answer = await api.stream('GET', PATH, signal ? { signal } : {});
  return (JSON.parse(await text(answer)) as { nodes: NodeReading[] }).nodes;
}
