import { type Pacing, TimeSlices } from '../../../../common/async/time-slices.ts';
import { hasAllowList } from '../../../../common/edge/allow-lists.ts';
import {
  bindTargetsOf,
  isIngressPort,
  toGossipPort,
} from '../../../../common/edge/published-ports.ts';
import { dialPortsOf } from '../../../../common/edge/routed-ports.ts';
import { ordinalOf } from '../../../../common/net/dual-stack.ts';
import { GrantSigner } from '../../../../common/system/crypto/grants.ts';
import { includesUnready } from '../../../../common/workloads/labels/unready-tasks.ts';
import { OWN_HOSTNAME } from '../../../../common/workloads/service-names.ts';
import type { AssignmentChange } from '../../../../proto/gen/swarm/dispatcher.ts';
import type { NameRestrictions } from '../../../../proto/gen/swarm/dns.ts';
import type { EndpointGrant, ServiceGrant } from '../../../../proto/gen/swarm/gossip.ts';
import type {
  Network,
  NetworkAttachment,
  Node,
  Service,
  Task,
} from '../../../../proto/gen/swarm/objects.ts';
import { type PortConfig, TaskState } from '../../../../proto/gen/swarm/types.ts';
import { deployerNamesOn, hostnameOf } from '../../../model/networks/dns-names.ts';
import { portKey } from '../../../model/networks/networks.ts';
import { toRestrictedPorts } from '../../../model/networks/restricted-ports.ts';
import { versionOf } from '../../../model/services/canary.ts';
import { taskName } from '../../../model/tasks/task-name.ts';
import { hasEnded, stateOf } from '../../../model/tasks/tasks.ts';
import type { Store } from '../../../store/types.ts';
import { findCluster } from '../session-message.ts';
import { signingSeed } from './grant-keys.ts';

export interface GrantsComponents extends Pacing {
  readonly store: Pick<Store, 'view'>;
}

/**
 * Adds to what nodes are told the signed grants by which they can show each other, over gossip, that
 * an address and a place behind a service are theirs.
 */
export class Grants {
  readonly #components: GrantsComponents;
  #signer: GrantSigner | undefined;
  #seed: Uint8Array | undefined;
  /** Whatever changes for all nodes is told to each, with its attachments. */
  #ofNodes = new WeakMap<NetworkAttachment, NetworkAttachment>();

  constructor(components: GrantsComponents) {
    this.#components = components;
  }

  /**
   * The changes with a grant for each attachment of a live task. `heldKey` is the key, in base64, that
   * the grants of all tasks which the node knows already are signed with: those it keeps, so that a
   * new leader has not to sign for the whole cluster at once.
   */
  async forTasks(
    changes: readonly AssignmentChange[],
    heldKey: string,
  ): Promise<AssignmentChange[]> {
    const signer = this.#current();
    if (!signer) return [...changes];
    const isHeld = signer.publicKey.toString('base64') === heldKey;
    const slices = new TimeSlices(this.#components, 'dispatcher: grants');
    const granted: AssignmentChange[] = [];
    for (const change of changes) {
      const item = change.assignment?.item;
      const task = item?.$case === 'task' ? item.task : undefined;
      if (!task || hasEnded(task) || (isHeld && this.#keepsGrants(task))) {
        granted.push(change);
        continue;
      }
      const known = { $case: 'task' as const, task: this.#ofTask(signer, task) };
      granted.push({ ...change, assignment: { item: known } });
      if (slices.isUsedUp) await slices.next();
    }
    return granted;
  }

  /** The node with grants for its balancers. */
  forNode(node: Node): Node {
    const signer = this.#current();
    if (!signer) return node;
    const version = node.meta?.version?.index ?? 0;
    const holder = { nodeId: node.id, version, taskId: '', service: undefined };
    const attachments = node.attachments.map((attachment) => {
      const granted = this.#ofNodes.get(attachment) ?? signed(signer, attachment, holder);
      this.#ofNodes.set(attachment, granted);
      return granted;
    });
    return { ...node, attachments };
  }

  /** A grant has the task's allow lists, which change while it runs. Those of a removed service are final. */
  #keepsGrants(task: Task): boolean {
    if (stateOf(task) <= TaskState.ASSIGNED) return false;
    if (!ingressPorts(task).some(({ allow }) => allow)) return true;
    return !this.#components.store.view((tx) => tx.get('service', task.serviceId));
  }

  #ofTask(signer: GrantSigner, task: Task): Task {
    const { id: taskId, nodeId, serviceId } = task;
    const version = task.meta?.version?.index ?? 0;
    const service = this.#components.store.view((tx) => tx.get('service', serviceId));
    const networks = task.networks.map((attachment) =>
      signed(signer, attachment, {
        nodeId,
        version,
        taskId,
        service: serviceId
          ? serviceGrant(task, service && versionOf(service, task), attachment)
          : undefined,
      }),
    );
    return { ...task, networks };
  }

  #current(): GrantSigner | undefined {
    const seed = this.#components.store.view((tx) => signingSeed(findCluster(tx)));
    if (seed && seed !== this.#seed) {
      this.#signer = new GrantSigner(seed);
      this.#ofNodes = new WeakMap();
    }
    this.#seed = seed;
    return seed && this.#signer;
  }
}

function signed(
  signer: GrantSigner,
  attachment: NetworkAttachment,
  holder: Pick<EndpointGrant, 'nodeId' | 'version' | 'taskId' | 'service'>,
): NetworkAttachment {
  const { addresses, network } = attachment;
  // The first one: that of the other family follows from it.
  const [address] = addresses;
  if (!network || !address) return attachment;
  const place = { networkId: network.id, address: numbered(network, address) };
  return { ...attachment, grant: signer.sign({ ...place, ...holder }) };
}

/**
 * What the task may say of its service on a network. Of a virtual address and published ports it gets
 * those that the service still has: they may be another service's by now.
 */
export function serviceGrant(
  task: Task,
  service: Service | undefined,
  { network, aliases }: NetworkAttachment,
): ServiceGrant {
  const vipOf = (holder: Task | Service | undefined) =>
    holder?.endpoint?.virtualIps.find(({ networkId }) => networkId === network?.id)?.addr ?? '';
  const vip = vipOf(task);
  const held = new Set(ingressPorts(service).map(portKey));
  const ports = network?.spec?.ingress
    ? ingressPorts(task).filter((port) => held.has(portKey(port)))
    : [];
  const open = ports.filter((port) => !hasAllowList(port));
  const plain = open.filter(({ proxyProtocol }) => !proxyProtocol);
  const runtime = task.spec?.runtime;
  const routedPorts = network?.spec?.ingress ? dialPortsOf(task.endpoint) : [];
  return {
    id: task.serviceId,
    name: task.serviceAnnotations?.name ?? '',
    taskName: taskName(task),
    virtualIp: network && vip === vipOf(service) ? numbered(network, vip) : '',
    aliases,
    restrictions: restrictionsOf(task, service, network?.id ?? '', aliases),
    includeUnready: runtime?.$case === 'container' && includesUnready(runtime.container.labels),
    routedPorts,
    ...(routedPorts.length > 0 && { specVersion: task.specVersion?.index }),
    ingressPorts: plain.filter((port) => !bindTargetsOf(port)).map(toGossipPort),
    ingressPortsOn: plain.filter(bindTargetsOf).map(toGossipPort),
    ingressPortsProxied: open.filter(({ proxyProtocol }) => proxyProtocol).map(toGossipPort),
    restrictedPorts: toRestrictedPorts(ports),
  };
}

function restrictionsOf(
  task: Task,
  service: Service | undefined,
  networkId: string,
  aliases: readonly string[],
): NameRestrictions | undefined {
  if (!service?.deployerNames) return undefined;
  const restricted = deployerNamesOn(service, networkId);
  const hostname = hostnameOf(task.spec, task.serviceAnnotations?.name ?? '');
  const select = (flag: 'isFallback' | 'isPrivate'): string[] => {
    const matches = (name: string): boolean => restricted.get(name)?.[flag] === true;
    const names = aliases.map((alias) => alias.toLowerCase()).filter(matches);
    return matches(hostname) ? [...names, OWN_HOSTNAME] : names;
  };
  const [fallbackNames, privateNames] = [select('isFallback'), select('isPrivate')];
  return fallbackNames.length + privateNames.length > 0
    ? { fallbackNames, privateNames }
    : undefined;
}

function ingressPorts(holder: Task | Service | undefined): PortConfig[] {
  return (holder?.endpoint?.ports ?? []).filter(isIngressPort);
}

/** The IPv4 address by which nodes know an endpoint or a service: see `ordinalsOf`. */
function numbered({ ipam }: Network, cidr: string): string {
  const [address = ''] = cidr.split('/', 1);
  const [{ subnet = '' } = {}] = ipam?.configs ?? [];
  return address.includes(':') ? (ordinalOf(address, subnet) ?? '') : address;
}
