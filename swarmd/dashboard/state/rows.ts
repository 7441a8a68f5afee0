// Store objects as the rows of the state stream. Every role may see them, so they have no spec.

import type {
  ClaimRow,
  NetworkAddress,
  NetworkRow,
  NodeRow,
  ServiceRow,
  TaskRow,
} from '../../../common/api/dashboard.ts';
import { modeInEffect } from '../../../common/cluster/data-path.ts';
import { encryptionOf } from '../../../common/docker/networks/network-options.ts';
import { routeName } from '../../../common/edge/routes/route.ts';
import {
  activeCanary,
  imageOf,
  isDirty,
  isRunnable,
  isRunning,
  isSleeping,
  type MemberStatus,
  networksOf,
  ownerName,
  type ReadTx,
  routesOf,
  slotProgress,
  stackOf,
} from '../../../manager/index.ts';
import { CanaryStatus_Phase as Phase } from '../../../proto/gen/swarm/canary.ts';
import { EncryptionStage } from '../../../proto/gen/swarm/data_path.ts';
import type {
  Network,
  NetworkAttachment,
  Node,
  Service,
  Task,
  VolumeClaim,
} from '../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { nodeWords } from '../../api/convert/cluster/node.ts';
import { isListedCopy, volumeCopyToApi } from '../../api/convert/data/volume-status.ts';
import { networkToApi } from '../../api/convert/network.ts';
import { portToApi } from '../../api/convert/services/published-port.ts';
import { updateStateOf } from '../../api/convert/services/service.ts';
import { modeOf } from '../../api/convert/services/service-spec.ts';
import { taskStates } from '../../api/convert/services/task.ts';
import { rfc3339 } from '../../api/http/time.ts';
import { countTasks } from '../../api/routes/services/counts.ts';

export function nodeRow(node: Node, members: readonly MemberStatus[]): NodeRow {
  const { id, description, spec, status } = node;
  const { role, availability, state } = nodeWords(node);
  const member = members.find(({ nodeId }) => nodeId === id);
  return {
    id,
    name: description?.hostname || id,
    role,
    availability,
    state,
    isDraining: node.drain !== undefined,
    address: status?.addr ?? '',
    manager: member && managerState(member),
    version: description?.engine?.engineVersion ?? '',
    cpus: (description?.resources?.nanoCpus ?? 0) / 1e9,
    memoryBytes: description?.resources?.memoryBytes ?? 0,
    labels: spec?.annotations?.labels ?? {},
  };
}

function managerState({ leader, reachable }: MemberStatus): NodeRow['manager'] {
  if (leader) return 'leader';
  return reachable ? 'reachable' : 'unreachable';
}

export function serviceRow(tx: ReadTx, service: Service): ServiceRow {
  const { id, spec, endpoint, updateStatus } = service;
  const { RunningTasks, DesiredTasks, CompletedTasks } = countTasks(tx, service);
  const networks = networksOf(spec);
  const state = updateStatus?.state ? updateStateOf(service) : '';
  const canary = activeCanary(service);
  const isUpToDate = (task: Task) =>
    isRunning(task) && isRunnable(task) && !isDirty(service, task, tx.get('node', task.nodeId));
  return {
    id,
    name: spec?.annotations?.name ?? '',
    stack: stackOf('service', service),
    image: imageOf(spec?.task),
    mode: modeOf(spec),
    running: RunningTasks,
    // Docker's count omits the nodes on which a global service has completed.
    desired: DesiredTasks + (modeOf(spec) === 'global' && !service.stopped ? CompletedTasks : 0),
    completed: CompletedTasks,
    progress: slotProgress(tx, service),
    upToDate: tx.find('task', { serviceId: id }).filter(isUpToDate).length,
    update: state ? { state, message: updateStatus?.message ?? '' } : undefined,
    isStopped: service.stopped && true,
    isSleeping: isSleeping(service) || undefined,
    autoscale: spec?.autoscale && { min: spec.autoscale.min, max: spec.autoscale.max },
    canary: canary && {
      id: canary.id,
      share: canary.share,
      awaitsPromotion: canary.phase === Phase.AWAITING_PROMOTION,
    },
    canRollBack: service.previousSpec !== undefined,
    updatedAt: rfc3339(service.meta?.updatedAt),
    networkIds: networks.map(({ target }) => target),
    vips: (endpoint?.virtualIps ?? []).map(({ networkId, addr }) => ({ networkId, address: addr })),
    ports: endpoint?.ports.map(portToApi) ?? [],
    routes: routesOf(spec).map(routeName),
  };
}

export function taskRow({
  id,
  serviceId,
  slot,
  nodeId,
  status,
  desiredState,
  networks,
  canary,
}: Task): TaskRow {
  const state = status?.state ?? TaskState.NEW;
  return {
    id,
    serviceId,
    slot,
    nodeId,
    state: taskStates.toWord(state),
    desiredState: taskStates.toWord(desiredState),
    isCanary: canary && true,
    since: rfc3339(status?.timestamp),
    error: status?.err || undefined,
    containerId: status?.container?.containerId || undefined,
    sidecars: status?.container?.sidecars?.items
      .filter(({ containerId, hasExited }) => containerId && !hasExited)
      .map(({ name, containerId }) => ({ name, containerId })),
    addresses: state <= TaskState.RUNNING ? addressesOf(networks) : [],
  };
}

export function networkRow(tx: ReadTx, network: Network): NetworkRow {
  const { id } = network;
  const { Name, Driver, Ingress, Internal, Options } = networkToApi(network);
  const [cluster] = tx.all('cluster');
  const encryptsAll = modeInEffect(cluster?.dataPath).encryption === EncryptionStage.ON;
  return {
    id,
    name: Name,
    stack: stackOf('network', network),
    driver: Driver,
    subnets: network.ipam?.configs.map(({ subnet }) => subnet) ?? [],
    isIngress: Ingress,
    isInternal: Internal,
    isEncrypted: Driver === 'overlay' && (encryptsAll || encryptionOf(Options) !== undefined),
    nodes: tx.find('node', { networkId: id }).map((node) => ({
      id: node.id,
      addresses: node.attachments.find(({ network }) => network?.id === id)?.addresses ?? [],
    })),
  };
}

export function claimRow(tx: ReadTx, claim: VolumeClaim): ClaimRow | undefined {
  if (!isListedCopy(tx, claim)) return undefined;
  const { id, volume, nodeId, formerOwners } = claim;
  const { Owners, State, Generation, Users = [] } = volumeCopyToApi(tx, claim);
  return {
    id,
    volume,
    nodeId,
    owners: Owners,
    formerOwners: formerOwners.map(ownerName),
    state: State,
    generation: Generation,
    users: Users,
  };
}

function addressesOf(attachments: readonly NetworkAttachment[]): NetworkAddress[] {
  return attachments.flatMap(({ network, addresses }) =>
    addresses.map((address) => ({ networkId: network?.id ?? '', address })),
  );
}
