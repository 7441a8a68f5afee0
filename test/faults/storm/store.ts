import { meshNetwork } from '../../../netdriver/base/dual-stack.ts';
import { ipOf } from '../../../netdriver/base/ipv4.ts';
import type { SubnetConfig } from '../../../netdriver/base/types.ts';
import type { Api } from '../../bench/support/api.ts';
import type { Container } from './expected.ts';

interface NodeView {
  readonly ID: string;
  readonly Description: { readonly Hostname: string };
  readonly Status: { readonly State: string };
  readonly ManagerStatus?: { readonly Reachability?: string };
}

interface NetworkView {
  readonly Id: string;
  readonly Driver: string;
  readonly Ingress: boolean;
  readonly IPAM: { readonly Config: readonly { Subnet: string; Gateway: string }[] };
}

interface ServiceView {
  readonly ID: string;
  readonly Spec: {
    readonly Name: string;
    readonly Mode: { readonly Replicated?: { readonly Replicas: number } };
  };
  readonly Endpoint: { readonly VirtualIPs?: readonly { NetworkID: string; Addr: string }[] };
}

interface TaskView {
  readonly ID: string;
  readonly ServiceID: string;
  readonly NodeID: string;
  readonly Slot?: number;
  readonly DesiredState: string;
  readonly Status: {
    readonly State: string;
    readonly ContainerStatus?: { readonly ContainerID?: string };
  };
  readonly NetworksAttachments?: readonly {
    readonly Network: { readonly ID: string };
    readonly Addresses: readonly string[];
  }[];
}

export interface Service {
  readonly name: string;
  /** Addresses by network. */
  readonly virtualIps: ReadonlyMap<string, string>;
  readonly tasks: readonly Container[];
}

/** What the managers have, once it is what they want. */
export interface Store {
  readonly overlayIds: ReadonlySet<string>;
  readonly ingressId: string;
  readonly ingressSubnets: readonly SubnetConfig[];
  readonly services: readonly Service[];
  /** Of all tasks, whatever became of them. */
  readonly taskIds: ReadonlySet<string>;
}

const ASK_MS = 5_000;

/** Throws while a node is missed, or a task does not run that should. */
export async function readStore(api: Api): Promise<Store> {
  const [nodes, networks, services, tasks] = await Promise.all([
    read<NodeView[]>(api, '/nodes'),
    read<NetworkView[]>(api, '/networks'),
    read<ServiceView[]>(api, '/services'),
    read<TaskView[]>(api, '/tasks'),
  ]);
  const missed = nodes.filter(({ Status, ManagerStatus }) => {
    return Status.State !== 'ready' || ManagerStatus?.Reachability === 'unreachable';
  });
  if (missed.length > 0) {
    throw new Error(`the managers miss ${missed.map((n) => n.Description.Hostname).join(', ')}`);
  }
  const hosts = new Map(nodes.map((node) => [node.ID, node.Description.Hostname]));
  const overlays = networks.filter(({ Driver }) => Driver === 'overlay');
  const { Id: ingressId, IPAM } = networks.find(({ Ingress }) => Ingress)!;
  const subnets = IPAM.Config.map(({ Subnet: subnet, Gateway: gateway }) => ({ subnet, gateway }));
  return {
    overlayIds: new Set(overlays.map(({ Id }) => Id)),
    ingressId,
    ingressSubnets: meshNetwork({ id: ingressId, ingress: true, subnets }, true).subnets,
    services: services.map((service) => serviceOf(service, tasks, hosts)),
    taskIds: new Set(tasks.map(({ ID }) => ID)),
  };
}

function serviceOf(
  { ID, Spec, Endpoint }: ServiceView,
  tasks: readonly TaskView[],
  hosts: ReadonlyMap<string, string>,
): Service {
  const wanted = tasks.filter((task) => task.ServiceID === ID && task.DesiredState === 'running');
  const running = wanted.filter(({ Status }) => Status.State === 'running');
  const count = Spec.Mode.Replicated?.Replicas ?? hosts.size;
  if (running.length !== count || wanted.length !== count) {
    const states = wanted.map((task) => `${task.Status.State} on ${hosts.get(task.NodeID)}`);
    throw new Error(`${Spec.Name} should have ${count} tasks; it has: ${states.join(', ')}`);
  }
  return {
    name: Spec.Name,
    virtualIps: new Map(Endpoint.VirtualIPs?.map((v) => [v.NetworkID, ipOf(v.Addr)])),
    tasks: running.map((task) => {
      const host = hosts.get(task.NodeID)!;
      return {
        host,
        id: task.Status.ContainerStatus?.ContainerID ?? '',
        name: `${Spec.Name}.${task.Slot ?? task.NodeID}.${task.ID}`,
        onHostNetwork: false,
        endpoints: (task.NetworksAttachments ?? []).map(({ Network, Addresses }) => {
          return { host, networkId: Network.ID, address: ipOf(Addresses[0] ?? '') };
        }),
      };
    }),
  };
}

export async function read<T>(api: Api, path: string): Promise<T> {
  const { status, body } = await api.send('GET', path, { timeoutMs: ASK_MS });
  if (status === 200) return body as T;
  throw new Error(`GET ${path}: ${status} ${JSON.stringify(body)}`);
}
