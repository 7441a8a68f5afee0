import { levelOf } from '../../../common/cluster/feature-level.ts';
import { ROUTE_LIFETIMES_FEATURE_LEVEL } from '../../../common/edge/routes/route.ts';
import type { ReservedAddresses, WakeReserve } from '../../../proto/gen/swarm/autoscale.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { isOverlay } from '../../model/networks/networks.ts';
import { raiseRequiredLevel } from '../../model/nodes/cluster-level.ts';
import { startsWithoutLeader } from '../../model/services/wake-reserve.ts';
import { isRunning } from '../../model/tasks/tasks.ts';
import type { WriteTx } from '../../store/types.ts';
import { countAvailable, takeAddresses } from '../allocator/addresses.ts';

/** A network with fewer free addresses keeps them for tasks. */
const MIN_FREE_ADDRESSES = 32;

/** For a service that falls asleep. The caller must store the result in the same transaction. */
export function takeReserve(tx: WriteTx, service: Service): WakeReserve | undefined {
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
