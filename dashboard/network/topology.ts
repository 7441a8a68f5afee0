// What is attached to one network: services with their VIPs, and nodes with their endpoints.
import type { NetworkAddress, NetworkRow } from '../../common/api/dashboard.ts';
import { groupBy } from '../../common/base/group-by.ts';
import { compareNames, portText } from '../state/format.ts';
import { type Tone, taskStatus } from '../state/status.ts';
import type { Swarm } from '../state/swarm.ts';

export interface Endpoint {
  /** The task's. */
  readonly id: string;
  readonly name: string;
  readonly addresses: readonly string[];
  readonly tone: Tone;
}

export interface TopologyNode {
  readonly id: string;
  readonly name: string;
  readonly isReady: boolean;
  /** The addresses of its load balancer. */
  readonly addresses: readonly string[];
  readonly endpoints: readonly Endpoint[];
}

export interface TopologyService {
  readonly id: string;
  readonly name: string;
  /** Empty with DNS round robin. */
  readonly vips: readonly string[];
  readonly ports: readonly string[];
}

export interface Topology {
  readonly services: readonly TopologyService[];
  readonly nodes: readonly TopologyNode[];
}

export function topologyOf(swarm: Swarm, network: NetworkRow): Topology {
  const { services, tasks, nodes } = swarm.tables;
  const isHere = ({ networkId }: NetworkAddress) => networkId === network.id;
  const ownAddresses = (all: readonly NetworkAddress[]) =>
    all.filter(isHere).map(({ address }) => withoutPrefix(address));
  const attached = tasks.values().filter(({ addresses }) => addresses.some(isHere));
  const tasksByNode = groupBy(attached, ({ nodeId }) => nodeId);
  return {
    services: services
      .sorted()
      .filter(({ networkIds, vips }) => networkIds.includes(network.id) || vips.some(isHere))
      .map(({ id, name, vips, ports }) => ({
        id,
        name,
        vips: ownAddresses(vips),
        ports: ports.map(portText),
      })),
    nodes: network.nodes
      .map(({ id, addresses }) => ({
        id,
        name: swarm.nodeName(id),
        isReady: nodes.get(id)?.state === 'ready',
        addresses: addresses.map(withoutPrefix),
        endpoints: (tasksByNode.get(id) ?? [])
          .map((task) => ({
            id: task.id,
            name: swarm.taskName(task),
            addresses: ownAddresses(task.addresses),
            tone: taskStatus(task, nodes.get(id)).tone,
          }))
          .sort(byName),
      }))
      .sort(byName),
  };
}

function withoutPrefix(address: string): string {
  return address.replace(/\/\d+$/, '');
}

function byName(a: { name: string }, b: { name: string }): number {
  return compareNames(a.name, b.name);
}
