import { invalid } from '../../../common/base/errors.ts';
import type { TracerApi } from '../../../netdriver/index.ts';
import type { TracerMethod, TracerResponse } from '../protocol.ts';

const METHODS: Readonly<Record<TracerMethod, true>> = {
  ...{ attempt: true, destination: true, detours: true, entry: true, lookUp: true },
  ...{ pastDamage: true, shortages: true, station: true, watch: true, watching: true },
};

/** Handles a request to `TRACER_PATH`. */
export async function serveTracer(
  tracer: TracerApi,
  query: URLSearchParams,
): Promise<TracerResponse> {
  const method = query.get('method') ?? '';
  if (!Object.hasOwn(METHODS, method)) throw invalid(`unknown tracer method "${method}"`);
  const args = JSON.parse(query.get('args') ?? '[]') as unknown[];
  const invoke = tracer[method as TracerMethod] as (...args: unknown[]) => unknown;
  return { result: await invoke.apply(tracer, args) } as TracerResponse;
}
