import { withoutHookLabels } from '../../../common/workloads/options/hooks.ts';
import { containerIn } from '../../../manager/index.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import type { ClusterNode } from '../../node-rpc/nodes.ts';

/** The fields of GET /containers/json that the cluster API reads; others pass through. */
export interface ContainerSummary {
  readonly Id: string;
  readonly Names: readonly string[];
  readonly Created: number;
  readonly Ports: readonly { readonly IP?: string }[];
}

/** A container as the cluster lists it: named `/NODE/NAME`, with its ports on the node's address. */
export function summaryInCluster(container: ContainerSummary, { name, ip }: ClusterNode) {
  return {
    ...container,
    // The other names are link aliases, which the cluster API does not resolve.
    Names: container.Names.slice(0, 1).map((one) => `/${name}${one}`),
    Ports: container.Ports.map((port) => (port.IP === '0.0.0.0' ? { ...port, IP: ip } : port)),
  };
}

/** A sample of GET /containers/{id}/stats, named as in the list. */
export function sampleInCluster(sample: { readonly name?: string }, node: ClusterNode) {
  return sample.name ? { ...sample, name: `/${node.name}${sample.name}` } : sample;
}

/** Newest first, as one engine lists them; `limit` 0 is no limit. */
export function newest<T extends ContainerSummary>(containers: readonly T[], limit: number): T[] {
  const sorted = containers.toSorted((a, b) => b.Created - a.Created);
  return limit > 0 ? sorted.slice(0, limit) : sorted;
}

/** The last known state of a task's container on an unreachable node. */
export function lostContainer(task: Task, name: string, node: ClusterNode) {
  const runtime = containerIn(task.spec);
  return {
    Id: task.status?.container?.containerId ?? '',
    Names: [`/${node.name}/${name}`],
    Image: runtime?.image ?? '',
    ImageID: '',
    Command: [...(runtime?.command ?? []), ...(runtime?.args ?? [])].join(' '),
    Created: Math.floor((task.meta?.createdAt?.getTime() ?? 0) / 1_000),
    Ports: [],
    Labels: withoutHookLabels(runtime?.labels ?? {}),
    State: 'running',
    Status: 'Host Down',
    HostConfig: { NetworkMode: 'bridge' },
    NetworkSettings: { Networks: {} },
    Mounts: [],
  };
}

interface InspectedPorts {
  readonly NetworkSettings?: {
    readonly Ports?: Readonly<Record<string, readonly { readonly HostIp?: string }[] | null>>;
  };
}

/** GET /containers/{id}/json with the `Node` object of classic Swarm. */
export function inspectedInCluster(container: InspectedPorts, node: ClusterNode) {
  const ports = Object.entries(container.NetworkSettings?.Ports ?? {}).map(([port, bindings]) => [
    port,
    bindings?.map((one) => (one.HostIp === '0.0.0.0' ? { ...one, HostIp: node.ip } : one)) ?? null,
  ]);
  return {
    Node: nodeObject(node),
    ...container,
    NetworkSettings: { ...container.NetworkSettings, Ports: Object.fromEntries(ports) },
  };
}

function nodeObject({ id, ip, name, cpus, memory, labels }: ClusterNode) {
  return { ID: id, IP: ip, Addr: ip, Name: name, Cpus: cpus, Memory: memory, Labels: labels };
}
