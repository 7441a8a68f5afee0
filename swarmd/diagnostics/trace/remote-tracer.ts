import type { Clock } from '../../../common/async/clock.ts';
import { within } from '../../../common/async/deadline.ts';
import type { TracerApi } from '../../../netdriver/index.ts';
import { contentOf } from '../../node-rpc/call-route.ts';
import type { ClusterCall } from '../../node-rpc/cluster-call.ts';
import { type ClusterNode, NodeUnreachableError } from '../../node-rpc/nodes.ts';
import {
  TRACER_PATH,
  type TracerMethod,
  type TracerResponse,
  type TracerResult,
} from '../../node-rpc/protocol.ts';

/** An unreachable DNS server, or path MTU discovery on a slow path, takes several seconds. */
const TRACER_TIMEOUT_MS = 20_000;

/** Calls a method of a node's tracer. */
export async function callTracer<M extends TracerMethod>(
  { call, clock }: { readonly call: ClusterCall; readonly clock: Clock },
  node: ClusterNode,
  method: M,
  ...args: Parameters<TracerApi[M]>
): Promise<TracerResult<M>> {
  const query = new URLSearchParams({ method, args: JSON.stringify(args) });
  const late = () => new NodeUnreachableError(node);
  const request = { path: `${TRACER_PATH}?${query}`, isSlow: true, isForDown: true };
  // Fail fast if a node that is marked down is also unreachable.
  if (!node.isUp) await call.ask(node, { path: '/version', isForDown: true });
  const answer = await within(clock, { ms: TRACER_TIMEOUT_MS, late }, () =>
    call.ask(node, request),
  );
  return contentOf<TracerResponse<M>>(answer).result;
}
