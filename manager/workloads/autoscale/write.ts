import { elide } from '../../../common/base/text.ts';
import { levelOf } from '../../../common/cluster/feature-level.ts';
import { ROUTE_LIFETIMES_FEATURE_LEVEL } from '../../../common/edge/routes/route.ts';
import { SERVICE_POLICY_LIMITS as LIMITS } from '../../../common/limits/service-policies.ts';
import type {
  ReservedAddresses,
  ScaleDecision,
  ScaleLimit,
  WakeReserve,
} from '../../../proto/gen/swarm/autoscale.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { isOverlay } from '../../model/networks/networks.ts';
import { raiseRequiredLevel } from '../../model/nodes/cluster-level.ts';
import { scaledTo } from '../../model/services/autoscale.ts';
import { startsWithoutLeader } from '../../model/services/wake-reserve.ts';
import { replicasOf } from '../../model/specs/modes.ts';
import { isRunning } from '../../model/tasks/tasks.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { countAvailable, takeAddresses } from '../allocator/addresses.ts';
import { ceilingOf, hasOneOffJob, mayScaleDown } from './bounds.ts';
import type { Recommendation } from './recommender.ts';

/** A network with fewer free addresses keeps them for tasks. */
const MIN_FREE_ADDRESSES = 32;

export interface ScaleWrite {
  /** As it was evaluated. */
  readonly service: Service;
  readonly wanted?: Recommendation;
  readonly limit?: ScaleLimit | undefined;
}

/**
 * Stores the count and the status, unless the service has changed since it was evaluated. It is no
 * update: versions, the previous spec and the update status stay.
 */
export function applyScale(tx: WriteTx, write: ScaleWrite, wallTime: number): void {
  const service = tx.get('service', write.service.id);
  if (!service?.spec || service.meta?.version?.index !== write.service.meta?.version?.index) return;
  const { decisions = [], limit: stored, reserve } = service.autoscaleStatus ?? {};
  const decision = write.wanted && decide(tx, service, write.wanted, wallTime);
  if (!decision && write.limit?.cause === stored?.cause) return;
  const limit = write.limit && {
    cause: write.limit.cause,
    message: elide(write.limit.message, LIMITS.scaleLimitText.max),
    since: stored?.since ?? new Date(wallTime),
  };
  const scaled = decision ? scaledTo(service, decision.to) : service;
  const autoscaleStatus = {
    decisions: decisions.concat(decision ?? []).slice(-LIMITS.scaleDecisions.max),
    limit,
    reserve: decision?.to === 0 ? takeReserve(tx, service) : reserve,
  };
  tx.update('service', { ...scaled, autoscaleStatus }, { keepsSpecVersion: true });
}

/** Checks the bounds again, since the services of a stack compete for its limits. */
function decide(
  tx: ReadTx,
  service: Service,
  { replicas, reason, demands }: Recommendation,
  wallTime: number,
): ScaleDecision | undefined {
  const from = replicasOf(service.spec) ?? 0;
  // Limits count a sleeping service as one replica, so it can always wake.
  const to = from === 0 ? replicas : (ceilingOf(tx, service, replicas)?.replicas ?? replicas);
  if (to === from) return undefined;
  if (to < from && (!mayScaleDown(tx, service) || hasOneOffJob(tx, service))) return undefined;
  // Events tell new decisions by their time, and another leader's clock may have been ahead.
  const last = service.autoscaleStatus?.decisions.at(-1)?.at?.getTime() ?? 0;
  return { at: new Date(Math.max(wallTime, last + 1)), from, to, reason, demands: [...demands] };
}

/** For a service that falls asleep. The caller must store the result in the same transaction. */
function takeReserve(tx: WriteTx, service: Service): WakeReserve | undefined {
  const last = tx.find('task', { serviceId: service.id }).find(isRunning);
  if (!last || !startsWithoutLeader(service)) return undefined;
  // Older nodes reject the gossip entries that ask for a start.
  for (const { description } of tx.all('node'))
    if ((levelOf(description) ?? 0) < ROUTE_LIFETIMES_FEATURE_LEVEL) return undefined;
  const held = service.autoscaleStatus?.reserve?.networks ?? [];
  const networks: ReservedAddresses[] = [];
  for (const attachment of last.networks) {
    const network = tx.get('network', attachment.network?.id ?? '');
    if (!network || !isOverlay(network)) continue;
    const kept = held.find(({ networkId }) => networkId === network.id);
    if (!kept && countAvailable(tx, network, MIN_FREE_ADDRESSES) < MIN_FREE_ADDRESSES)
      return undefined;
    networks.push(kept ?? { networkId: network.id, addresses: takeAddresses(tx, network) });
  }
  raiseRequiredLevel(tx, ROUTE_LIFETIMES_FEATURE_LEVEL);
  return { nodeId: last.nodeId, networks };
}
