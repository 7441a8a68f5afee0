import { conflict, failedPrecondition, SwarmError } from '../../../common/base/errors.ts';
import type {
  AwaitRoutesRequest,
  AwaitRoutesResponse,
  UpdateRouteConfigRequest,
  UpdateRouteConfigResponse,
} from '../../../proto/gen/swarm/routes.ts';
import { allOverrideWarnings } from '../../admission/routes/entry-ports.ts';
import { type ControlContext, refuseStale, writeObject } from '../../admission/write.ts';
import { entryNodes, patchRouteConfig, routeConfigOf } from '../../model/routes/config.ts';
import { type EntryPortClash, entryPortClashes } from '../../model/routes/entry-ports.ts';
import type { LoadBarrier } from '../../nodes/dispatcher/routes/load-barrier.ts';
import { stackOwner } from '../../nodes/dispatcher/routes/route-table.ts';
import type { ReadTx } from '../../store/types.ts';
import {
  patchOf,
  patchSettings,
  type RouteSettings,
  routeConfigSpec,
  routeSettingsOf,
} from './settings.ts';

/** Throws SWM_INVALID_ARGUMENT, SWM_CONFLICT and SWM_FAILED_PRECONDITION. */
export async function updateRouteConfig(
  context: ControlContext,
  request: UpdateRouteConfigRequest,
): Promise<UpdateRouteConfigResponse> {
  const patch = patchOf(request);
  const previous = context.store.view(routeSettingsOf);
  await writeObject(context, 'routeConfig', (tx) => {
    if (request.version !== undefined) refuseStale(routeConfigOf(tx), request.version);
    const [clashes, hadEntryNode] = [entryPortClashes(tx), entryNodes(tx).length > 0];
    const spec = routeConfigSpec(patchSettings(routeSettingsOf(tx), patch));
    patchRouteConfig(tx, { spec });
    refuseNewClash(tx, clashes);
    if (hadEntryNode && hasRoutes(tx) && entryNodes(tx).length === 0) {
      throw failedPrecondition(
        `${noEntryNode(spec)}, so all routes would stop serving`,
        'Make a node match first, for example with "swarmctl node update --label-add KEY=VALUE NODE".',
      );
    }
    return routeConfigOf(tx);
  });
  return { warnings: context.store.view((tx) => [...warningsOf(tx, previous)]) };
}

/** Without routes nothing listens, so a service may still publish the port. */
function refuseNewClash(tx: ReadTx, known: readonly EntryPortClash[]): void {
  const clash = entryPortClashes(tx).find(
    ({ message, service }) =>
      (!service || hasRoutes(tx)) && !known.some((old) => old.message === message),
  );
  if (!clash) return;
  const cutover = clash.service
    ? ' To take its new connections, use --override-published-ports.'
    : '';
  throw conflict(clash.message, `Choose another port, or free this one first.${cutover}`);
}

function* warningsOf(tx: ReadTx, previous: RouteSettings): Generator<string> {
  const settings = routeSettingsOf(tx);
  if (entryNodes(tx).length === 0)
    yield `${noEntryNode(settings)}: routes are not served until one does`;
  const [clash] = entryPortClashes(tx);
  if (clash) yield `${clash.message}: free it before adding a route`;
  yield* allOverrideWarnings(tx);
  if (settings.trustedProxies.some((range) => range.endsWith('/0')))
    yield 'every client is a trusted proxy, and can forge its address: list only your load balancers';
  if (settings.termsAgreed && settings.httpPort !== 80)
    yield `public ACME CAs validate on port 80: forward it to port ${settings.httpPort} of the entry nodes`;
  if (settings.directory === previous.directory) return;
  if (!settings.termsAgreed)
    yield 'no ACME certificate is ordered or renewed until you agree to the terms of the new directory with --acme-agree-terms';
  if (previous.eabKeyId && !settings.eabKeyId)
    yield 'the external account binding of the previous directory was removed';
}

function noEntryNode({ constraints }: Pick<RouteSettings, 'constraints'>): string {
  return `no node satisfies the constraints of entry nodes (${constraints.join(', ')})`;
}

function hasRoutes(tx: ReadTx): boolean {
  return tx.serviceTotals().routes > 0;
}

export interface LoadBarrierContext {
  /** Absent unless this manager leads. */
  readonly loadBarrier?: Pick<LoadBarrier, 'untilLoaded'> | undefined;
}

/** Reads the leader's memory, without a transaction. */
export async function awaitRoutes(
  { loadBarrier }: LoadBarrierContext,
  { serviceId, stack }: AwaitRoutesRequest,
): Promise<AwaitRoutesResponse> {
  if (!loadBarrier)
    throw new SwarmError('SWM_NOT_LEADER', 'only the leader knows what entry nodes have loaded');
  return { lateNodeIds: await loadBarrier.untilLoaded(serviceId || stackOwner(stack)) };
}
