import { failedPrecondition, forbidden, invalid, SwarmError } from '../../../common/base/errors.ts';
import { newId } from '../../../common/base/ids.ts';
import { usesIngress } from '../../../common/edge/routed-ports.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import type {
  CreateNetworkRequest,
  Empty,
  EnlargeNetworkRequest,
  RemoveRequest,
} from '../../../proto/gen/swarm/control.ts';
import type { Network } from '../../../proto/gen/swarm/objects.ts';
import type { NetworkSpec } from '../../../proto/gen/swarm/specs.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { admitNetwork, PREDEFINED_LABEL } from '../../admission/network.ts';
import { withOwner } from '../../admission/owner.ts';
import { required } from '../../admission/required.ts';
import {
  type ControlContext,
  requireObject,
  type WriteContext,
  writeAdmitted,
  writeObject,
  writeOnce,
} from '../../admission/write.ts';
import { isIngress, networkName } from '../../model/networks/networks.ts';
import { describeTask } from '../../model/tasks/task-name.ts';
import { hasEnded } from '../../model/tasks/tasks.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { allocateNetwork, withAddedSubnet } from '../allocator/network.ts';

/**
 * Makes a network, with its subnets and VXLAN ids. Throws SWM_INVALID_ARGUMENT, also for a subnet that
 * overlaps another, and SWM_CONFLICT for a taken name or a second ingress network.
 */
export async function createNetwork(
  context: ControlContext,
  request: CreateNetworkRequest,
): Promise<{ network: Network }> {
  const spec = required(request, 'spec');
  const network = await writeAdmitted(context, 'network', (tx) => insertNetwork(context, tx, spec));
  return { network };
}

/** The write of `createNetwork`. */
export function insertNetwork(context: WriteContext, tx: WriteTx, spec: NetworkSpec): Network {
  const admitted = admitNetwork(tx, newId(context.random), spec);
  const network = allocateNetwork(tx, withOwner(tx, 'network', admitted));
  tx.create('network', network);
  return network;
}

/** Adds a subnet to the ingress network. The allocator then passes it on to the nodes. */
export async function enlargeNetwork(
  context: ControlContext,
  { id, subnet }: EnlargeNetworkRequest,
): Promise<{ network: Network }> {
  const network = await writeObject(context, 'network', (tx) => {
    const old = requireObject(tx, 'network', id);
    if (!isIngress(old)) {
      throw invalid(
        `only the ingress network can be enlarged, not ${networkName(old)}`,
        'Create a larger network, and move services to it.',
      );
    }
    const enlarged = withAddedSubnet(tx, old, subnet);
    checkLimit(CLUSTER_LIMITS.subnets, 'IPAM.Config', enlarged.ipam?.configs.length ?? 0);
    tx.update('network', enlarged);
    return enlarged;
  });
  return { network };
}

/** Throws SWM_NOT_FOUND, SWM_FAILED_PRECONDITION while it is used, SWM_PERMISSION_DENIED. */
export async function removeNetwork(
  context: ControlContext,
  { id }: RemoveRequest,
): Promise<Empty> {
  await writeOnce(context, (tx) => {
    const network = requireObject(tx, 'network', id);
    const name = network.spec?.annotations?.name;
    if (network.spec?.annotations?.labels[PREDEFINED_LABEL] === 'true') {
      throw forbidden(`${name} is a pre-defined network and cannot be removed`);
    }
    if (isIngress(network)) refuseIngressInUse(tx);
    refuseInUse(tx, network);
    tx.remove('network', id);
    return id;
  });
  return {};
}

function refuseIngressInUse(tx: ReadTx): void {
  for (const service of tx.all('service')) {
    if (![service.spec?.endpoint, service.stableEndpoint?.spec].some(usesIngress)) continue;
    throw failedPrecondition(
      `ingress network cannot be removed because service ${service.id} depends on it`,
      `Remove the published ports and routes of ${service.spec?.annotations?.name} first.`,
    );
  }
}

function refuseInUse(tx: ReadTx, network: Network): void {
  const inUse = (by: string, init = {}) =>
    new SwarmError('SWM_FAILED_PRECONDITION', `network ${network.id} is in use by ${by}`, init);
  const by = { networkId: network.id };
  const [service] = tx.find('service', by);
  if (service) throw inUse(`service ${service.id}`);
  const task = tx
    .find('task', by)
    .find((task) => task.desiredState <= TaskState.RUNNING && !hasEnded(task));
  if (!task) return;
  const hint = `Stop or disconnect ${describeTask(tx, task)}.`;
  throw inUse(`task ${task.id}`, task.serviceId ? {} : { hint });
}
