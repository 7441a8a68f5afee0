import type { Clock } from '../../../common/async/clock.ts';
import { within } from '../../../common/async/deadline.ts';
import type { TracerApi } from '../../../netdriver/index.ts';
import { badRequest } from '../../api/http/errors.ts';
import { contentOf } from '../../node-rpc/call-route.ts';
import type { ClusterCall } from '../../node-rpc/cluster-call.ts';
import { type ClusterNode, NodeUnreachableError } from '../../node-rpc/nodes.ts';

/** With `?method=` and its arguments as JSON in `?args=`. */
export const TRACER_PATH = '/cluster/tracer';

type Method = keyof TracerApi;
type Answer<M extends Method> = Awaited<ReturnType<TracerApi[M]>>;

const METHODS: Readonly<Record<Method, true>> = {
  ...{ attempt: true, destination: true, detours: true, entry: true, lookUp: true },
  ...{ pastDamage: true, shortages: true, station: true, watch: true, watching: true },
};
/** A name server that is away, or the largest packet on a slow path, takes some seconds. */
const PATIENCE_MS = 20_000;

/** Asks the tracer of a node. */
export async function callTracer<M extends Method>(
  { call, clock }: { readonly call: ClusterCall; readonly clock: Clock },
  node: ClusterNode,
  method: M,
  ...args: Parameters<TracerApi[M]>
): Promise<Answer<M>> {
  const query = new URLSearchParams({ method, args: JSON.stringify(args) });
  const late = () => new NodeUnreachableError(node);
  const question = { path: `${TRACER_PATH}?${query}`, isSlow: true, isForDown: true };
  // Whether a node that is down hears anybody is known soon.
  if (!node.isUp) await call.ask(node, { path: '/version', isForDown: true });
  const answer = await within(clock, { ms: PATIENCE_MS, late }, () => call.ask(node, question));
  return contentOf<{ result: Answer<M> }>(answer).result;
}

/** The node's side of it. */
export async function serveTracer(
  tracer: TracerApi,
  query: URLSearchParams,
): Promise<{ result: unknown }> {
  const method = query.get('method') ?? '';
  if (!Object.hasOwn(METHODS, method)) throw badRequest(`a tracer has no "${method}"`);
  const args = JSON.parse(query.get('args') ?? '[]') as unknown[];
  const ask = tracer[method as Method] as (...args: unknown[]) => unknown;
  return { result: await ask.apply(tracer, args) };
}
