import { failedPrecondition, SwarmError } from '../../../common/base/errors.ts';
import { isRouted } from '../../../common/edge/routed-ports.ts';
import type {
  Network,
  NetworkAttachment,
  Service,
  Task,
} from '../../../proto/gen/swarm/objects.ts';
import type { NetworkAttachmentConfig } from '../../../proto/gen/swarm/specs.ts';
import type { PortConfig } from '../../../proto/gen/swarm/types.ts';
import { isSameButForAllowLists, portIdentity } from '../../model/networks/allow-lists.ts';
import { isOverlay, requireNetwork } from '../../model/networks/networks.ts';
import { versionOf } from '../../model/services/canary.ts';
import { isPreempted, lacksAddress } from '../../model/tasks/task-addresses.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { exhausted, takeAddresses, takeRequested } from './addresses.ts';
import { hasIngressPorts } from './ports.ts';
import { priorityOf, requireUnreserved } from './priority.ts';
import { isServiceAllocated, requireAllocated, requireIngress } from './service.ts';

/**
 * What a task needs of the cluster before it may be scheduled: one attachment per network, the
 * ingress first when its service publishes ports or has routes, and the endpoint of its service as it is now.
 * Returns the task to write in the same transaction. Throws a SwarmError that says what is missing.
 */
export function allocateTask(tx: WriteTx, task: Task): Task {
  if (isPreempted(task)) return reallocate(tx, task);
  const service = serviceOf(tx, task);
  const endpoint = service?.endpoint;
  const networks = Array.from(wantedNetworks(tx, task, service), ([network, config]) =>
    attach(tx, task, network, config),
  );
  return { ...task, networks, ...(endpoint ? { endpoint } : {}) };
}

/** Throws AddressesExhausted for a preempted task. As the task's error, that asks the allocator for an address. */
export function requireAddresses(task: Task): void {
  const network = task.networks.find(lacksAddress)?.network;
  if (network) throw exhausted(network);
}

function reallocate(tx: WriteTx, task: Task): Task {
  const networks = task.networks.map((attachment) => {
    if (!lacksAddress(attachment)) return attachment;
    const network = requireNetwork(tx, attachment.network?.id ?? '');
    yieldToReplacements(tx, task, network);
    return {
      ...attachment,
      network: { ...network, owner: undefined },
      addresses: takeAddresses(tx, network),
    };
  });
  return { ...task, networks };
}

/** Only for a task that has waited, since the end of another task is what wakes it. */
function yieldToReplacements(tx: ReadTx, task: Task, network: Network): void {
  if (task.status?.err && priorityOf(tx, task) !== 'replacement') requireUnreserved(tx, network);
}

/** Grants are made when a node is told of its attachment. */
const NO_GRANT = Buffer.alloc(0);

/** The network as it is carried by whoever is attached to it. */
export function attachmentTo(
  network: Network,
  addresses: readonly string[],
  config: NetworkAttachmentConfig = configFor(network.id),
): NetworkAttachment {
  // A copy: the store still has to fill in the version of a network of the same transaction.
  // Without the owner, which would go stale in it.
  return {
    network: { ...network, owner: undefined },
    addresses,
    aliases: config.aliases,
    driverAttachmentOpts: config.driverAttachmentOpts,
    grant: NO_GRANT,
  };
}

function serviceOf(tx: ReadTx, task: Task): Service | undefined {
  if (!task.serviceId) return undefined;
  const service = tx.get('service', task.serviceId);
  if (!service) throw new SwarmError('SWM_NOT_FOUND', `service ${task.serviceId} not found`);
  if (isServiceAllocated(tx, service)) return withOwnEndpoint(versionOf(service, task), task);
  const name = service.spec?.annotations?.name;
  throw failedPrecondition(`service ${name} is waiting for its VIPs and published ports`);
}

/** A task of an old release listens where that did. It gets those of its ports that the service still publishes. */
function withOwnEndpoint(service: Service, task: Task): Service {
  const { endpoint } = service;
  const own = task.endpoint?.spec;
  if (!endpoint || !own || isSameButForAllowLists(own, endpoint.spec)) return service;
  const keyOf = (port: PortConfig) => `${portIdentity(port)}/${port.publishMode}`;
  const held = new Map(
    endpoint.spec?.ports.map((port, index) => [keyOf(port), endpoint.ports[index]]),
  );
  const kept = own.ports.filter((port) => held.get(keyOf(port)));
  const ports = kept.map((port) => ({
    ...port,
    ...held.get(keyOf(port)),
    targetPort: port.targetPort,
  }));
  const spec = { ...own, mode: endpoint.spec?.mode ?? 0, ports: kept };
  return { ...service, endpoint: { ...endpoint, spec, ports } };
}

/** By network, since one may be named by its id and by its name. */
export function wantedNetworks(
  tx: ReadTx,
  task: Task,
  service: Service | undefined,
): Map<Network, NetworkAttachmentConfig> {
  const wanted = new Map<Network, NetworkAttachmentConfig>();
  if (hasIngressPorts(service?.endpoint?.ports ?? []) || isRouted(service?.endpoint?.spec)) {
    const ingress = requireIngress(tx);
    wanted.set(ingress, configFor(ingress.id));
  }
  const own = task.spec?.networks ?? [];
  for (const config of own.length > 0 ? own : (service?.spec?.networks ?? [])) {
    wanted.set(requireNetwork(tx, config.target), config);
  }
  return wanted;
}

function configFor(target: string): NetworkAttachmentConfig {
  return { target, aliases: [], addresses: [], driverAttachmentOpts: {} };
}

function attach(
  tx: WriteTx,
  task: Task,
  network: Network,
  config: NetworkAttachmentConfig,
): NetworkAttachment {
  if (!isOverlay(network)) return attachmentTo(network, [], config);
  requireAllocated(network);
  if (config.addresses.length === 0) yieldToReplacements(tx, task, network);
  return attachmentTo(network, takeRequested(tx, network, config.addresses, task.id), config);
}
