import { ipOf, prefixOf } from '../../../netdriver/base/ipv4.ts';
import { balancerNetns, INGRESS_NETNS } from '../../../netdriver/base/names.ts';
import { differences } from './differences.ts';
import { type Container, type Endpoint, expectedFacts, type Swarm } from './expected.ts';
import type { Hosts } from './hosts.ts';
import { type Namespace, readNamespaces, seenFacts } from './seen.ts';
import { shimsOf } from './shims.ts';
import { read, readStore, type Store } from './store.ts';

/** A container as the engine of its host lists it. */
interface EngineContainer {
  readonly Id: string;
  readonly Names: readonly string[];
  readonly State: string;
  readonly Labels: Readonly<Record<string, string>>;
  readonly HostConfig: { readonly NetworkMode: string };
  readonly NetworkSettings: {
    readonly Networks: Readonly<Record<string, { NetworkID: string; IPAddress: string }>>;
  };
}

interface HostView {
  readonly host: string;
  readonly containers: readonly EngineContainer[];
  readonly namespaces: readonly Namespace[];
  readonly shims: readonly string[];
}

export interface Inspection {
  readonly swarm: Swarm;
  readonly store: Store;
  /** In what the kernels and engines differ from what the managers want, a line for each subject. */
  readonly differences: readonly string[];
}

const TASK_LABEL = 'com.docker.swarm.task.id';

/**
 * Compares every host with the store; `standalone` names the containers that people started there.
 * Throws when a host does not answer, or while the managers themselves wait for something.
 */
export async function inspect(
  hosts: Hosts,
  standalone: (host: string) => readonly string[],
): Promise<Inspection> {
  const store = await readStore(hosts.api(hosts.lab.manager));
  const views = await Promise.all(hosts.names.map((host) => look(hosts, host)));
  const swarm: Swarm = {
    hosts: new Map(hosts.names.map((host) => [host, hosts.lab.address(host)])),
    ingressId: store.ingressId,
    ingressSubnets: store.ingressSubnets,
    containers: [
      ...store.services.flatMap(({ tasks }) => tasks),
      ...views.flatMap((view) => standalone(view.host).map((name) => byHand(view, name, store))),
    ],
    balancers: views.flatMap((view) => balancersOf(view, store)),
    virtualIps: store.services.flatMap(({ virtualIps }) =>
      [...virtualIps].map(([networkId, address]) => ({ networkId, address })),
    ),
  };
  const seen = new Map(views.flatMap((view) => [...seenFacts({ ...view, running: runs(view) })]));
  return {
    swarm,
    store,
    differences: [
      ...differences(expectedFacts(swarm), seen),
      ...views.flatMap((view) => orphansOf(view, store)),
    ],
  };
}

async function look(hosts: Hosts, host: string): Promise<HostView> {
  const containers = await read<EngineContainer[]>(hosts.api(host), '/containers/json?all=1');
  return {
    host,
    containers,
    namespaces: readNamespaces(hosts.kernel(host)),
    shims: [...shimsOf(hosts.init(host)).keys()],
  };
}

const nameOf = ({ Names }: EngineContainer): string => Names[0]!.slice(1);
const runs = ({ containers }: HostView) =>
  containers.filter(({ State }) => State === 'running').map(nameOf);

/** One that is not there at all is missed by its name alone. */
function byHand({ host, containers }: HostView, name: string, store: Store): Container {
  const found = containers.find((container) => nameOf(container) === name);
  const networks = Object.values(found?.NetworkSettings.Networks ?? {});
  return {
    host,
    name,
    id: found?.Id ?? '',
    onHostNetwork: !found || found.HostConfig.NetworkMode === 'host',
    endpoints: networks
      .filter(({ NetworkID }) => store.overlayIds.has(NetworkID))
      .map(({ NetworkID, IPAddress }) => ({ host, networkId: NetworkID, address: IPAddress })),
  };
}

/** Nobody but the node itself shows the address of its balancer. */
function balancersOf({ host, namespaces }: HostView, store: Store): Endpoint[] {
  return [...store.overlayIds].flatMap((networkId) => {
    const name = networkId === store.ingressId ? INGRESS_NETNS : balancerNetns(networkId);
    const own = namespaces
      .find((netns) => netns.name === name)
      ?.addresses.find(({ dev, address }) => dev === 'eth0' && prefixOf(address) < 32);
    return own ? [{ host, networkId, address: ipOf(own.address) }] : [];
  });
}

/** Containers of tasks that nobody knows any more. */
function orphansOf({ host, containers }: HostView, { taskIds }: Store): string[] {
  const orphans = containers.filter(({ Labels }) => {
    const task = Labels[TASK_LABEL];
    return task !== undefined && !taskIds.has(task);
  });
  return orphans.map((each) => `${host} keeps ${nameOf(each)}, whose task is forgotten`);
}
