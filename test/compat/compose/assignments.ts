import type { Api } from '../../bench/support/api.ts';
import type { Assignments } from './transcript.ts';

interface Network {
  readonly Name: string;
  readonly IPAM: { readonly Config?: readonly { Subnet: string; Gateway?: string }[] | null };
}

interface Service {
  readonly Spec: { readonly Name: string };
  readonly Endpoint: { readonly VirtualIPs?: readonly { Addr: string }[] };
}

interface Container {
  readonly Id: string;
  readonly Status: string;
  readonly Labels: Readonly<Record<string, string>>;
}

/** The running containers of a project, on either platform. */
export async function containersOf(
  api: Api,
  project: string,
): Promise<{ id: string; service: string; isStarting: boolean }[]> {
  const containers = await api.call<Container[]>('GET', '/containers/json');
  return containers.flatMap(({ Id, Status, Labels }) => {
    const [owner, service = ''] = Labels['com.docker.swarm.service.name']?.split('_') ?? [
      Labels['com.docker.compose.project'],
      Labels['com.docker.compose.service'],
    ];
    const isStarting = Status.includes('starting');
    return owner === project ? [{ id: Id.slice(0, 12), service, isStarting }] : [];
  });
}

export async function readAssignments(
  api: Api,
  project: string,
  isSwarm: boolean,
): Promise<Assignments> {
  const short = (name: string) => name.replace(`${project}_`, '');
  const networks = await api.call<Network[]>('GET', '/networks');
  const services = isSwarm ? await api.call<Service[]>('GET', '/services') : [];
  const vips = services.flatMap(({ Spec, Endpoint: { VirtualIPs = [] } }) =>
    VirtualIPs.map(({ Addr }) => [Addr.replace(/\/.*/, ''), short(Spec.Name)]),
  );
  const containers = await containersOf(api, project);
  return {
    subnets: networks.flatMap(({ Name, IPAM }) =>
      (IPAM.Config ?? []).map((one) => ({
        network: short(Name),
        subnet: one.Subnet,
        gateway: one.Gateway,
      })),
    ),
    vips: Object.fromEntries(vips),
    containers: Object.fromEntries(containers.map(({ id, service }) => [id, service])),
  };
}
