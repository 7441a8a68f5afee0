import { lookup } from 'node:dns/promises';
import { connect } from 'node:net';
import { networkInterfaces } from 'node:os';
import type { UserEndpoint } from '../../../../common/api/access/users.ts';
import type { ServiceObject } from '../../../../common/api/docker/objects.ts';
import type { ApiRouteConfig } from '../../../../common/api/routes.ts';
import { Semaphore } from '../../../../common/async/semaphore.ts';
import { errorMessage } from '../../../../common/base/errors.ts';
import { errorCode } from '../../../../common/base/system-errors.ts';
import { PROVISION_LIMITS } from '../../../../common/limits/provision.ts';
import { ApiError, ignoreNotFound } from '../../../client/client.ts';
import type { SshDestination } from '../../../client/ssh/destination.ts';
import { directTarget } from '../../../client/ssh/multiplex.ts';
import { type Context, print } from '../../../output/context.ts';
import { apiOf, type ManagerApi } from '../cluster-reader.ts';
import { canProbe } from '../plan/machine-checks.ts';
import { type Cluster, nodeName, nodeOf } from '../plan/membership.ts';
import { isManager, type Survey } from '../plan/plan.ts';
import { warning } from '../plan/problem.ts';
import type { Machine } from '../remote/machine.ts';
import type { Surveyor } from '../surveyor.ts';
import { type ContainerSummary, type NodeState, openPorts } from './open-ports.ts';
import { type CheckedPort, exposureTable, exposureWarnings } from './report.ts';
import { type Outcome, targetsFor, targetsOf } from './targets.ts';

/** EHOSTUNREACH is also a firewall's "administratively prohibited". */
const REFUSALS = ['ECONNREFUSED', 'ECONNRESET', 'EHOSTUNREACH'];

const DERIVED = "Derived from each node's sockets and the API, without regard to other firewalls.";
const OBSERVED = 'FROM HERE is what a TCP connection from this computer met; "-" was not tested.';
const UNOBSERVED =
  'This computer is a member, so no port was tested: run this elsewhere to see firewalls.';

type Connector = (ip: string, port: number) => Promise<Outcome>;

/** Prints what answers a non-member on the surveyed members, and adds warnings to the surveyor's. */
export async function checkExposure(
  context: Context,
  surveyor: Surveyor,
  { cluster, machines }: Survey,
): Promise<void> {
  const members = machines.filter(canProbe).flatMap((facts) => {
    const node = nodeOf(cluster, facts);
    return node ? [{ facts, node }] : [];
  });
  if (!cluster || members.length === 0) return;
  const unlisted = (name: string) => (error: unknown) => {
    surveyor.problems.push(warning(name, `cannot list the open ports: ${errorMessage(error)}`));
    return undefined;
  };
  // The context's user may see only some stacks.
  const manager = members.find(({ facts }) => facts.info?.Swarm.ControlAvailable);
  const api = manager ? apiOf(surveyor.machineOf(manager.facts.name)) : context.api;
  const published = await readPublished(api).catch(unlisted(''));
  if (!published) return;

  const isOutside = !isClientMember(cluster);
  const slots = new Semaphore(PROVISION_LIMITS.connections.max);
  const connector: Connector | undefined = isOutside
    ? (ip, port) => slots.run(() => tryConnect(ip, port))
    : undefined;
  const lists = await Promise.all(
    members.map(({ facts, node }) => {
      const state = { ...published, cluster, facts, node };
      return checkNode(surveyor.machineOf(facts.name), state, connector).catch(
        unlisted(facts.name),
      );
    }),
  );
  const ports = lists.flatMap((list) => list ?? []);
  if (ports.length === 0) return;
  print(context, `\nWhat answers a host outside the cluster:\n\n${exposureTable(ports)}\n`);
  print(context, `${DERIVED}\n${isOutside ? OBSERVED : UNOBSERVED}`);
  surveyor.problems.push(...exposureWarnings(ports));
}

async function readPublished(
  api: ManagerApi,
): Promise<Pick<NodeState, 'services' | 'routePorts' | 'userPort'>> {
  const services = await api.get<ServiceObject[]>('/services');
  // Early releases have no routes.
  const routes = await api.get<ApiRouteConfig>('/routes/config').catch(ignoreNotFound);
  const users = await api.get<UserEndpoint>('/user-api').catch((error: unknown) => {
    // Early releases lack the route, and it is for admins.
    if (error instanceof ApiError && error.status < 500) return undefined;
    throw error;
  });
  return {
    services,
    routePorts: routes ? [routes.HTTPPort, routes.HTTPSPort] : [],
    userPort: users?.Cluster?.Enabled ? users.Cluster.Port : undefined,
  };
}

function isClientMember({ nodes }: Cluster): boolean {
  const own = Object.values(networkInterfaces()).flatMap((list) => list ?? []);
  return own.some(
    ({ address, internal }) => !internal && nodes.some(({ Status }) => Status.Addr === address),
  );
}

async function checkNode(
  machine: Machine,
  state: Omit<NodeState, 'containers'>,
  connector: Connector | undefined,
): Promise<CheckedPort[]> {
  const { facts, node } = state;
  const containers = await machine.api<ContainerSummary[]>('GET', '/containers/json');
  const ports = openPorts({ ...state, containers });
  const targets = targetsOf(facts, await sshAddresses(machine.destination, facts.sshPort));
  // A connection to sshd without a login may get the client banned.
  const tested = ports
    .filter(({ protocol, isSsh }) => protocol === 'tcp' && !isSsh)
    .sort((a, b) => Number(!a.risk) - Number(!b.risk))
    .slice(0, PROVISION_LIMITS.openPorts.max);
  return Promise.all(
    ports.map(async (port) => {
      const test = async (ip: string): Promise<[string, Outcome]> => [
        ip,
        connector && tested.includes(port) ? await connector(ip, port.port) : 'not tested',
      ];
      const outcomes = new Map(await Promise.all(targetsFor(port, targets).map(test)));
      return { ...port, node: nodeName(node), isManager: isManager(node), outcomes };
    }),
  );
}

/** Completes a TCP handshake, and sends nothing. */
function tryConnect(host: string, port: number): Promise<Outcome> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, timeout: PROVISION_LIMITS.connect.max * 1000 });
    const finish = (outcome: Outcome) => {
      socket.destroy();
      resolve(outcome);
    };
    socket.on('connect', () => finish('open'));
    socket.on('timeout', () => finish('no answer'));
    // Any other error is this computer's, such as a missing IPv6 route.
    socket.on('error', (error) =>
      finish(REFUSALS.includes(errorCode(error) ?? '') ? 'refused' : 'not tested'),
    );
  });
}

/** The addresses that ssh connects to, unless a proxy or a forwarded port is in between. */
async function sshAddresses(destination: SshDestination, serverPort: number): Promise<string[]> {
  const target = directTarget(destination);
  if (target?.port !== serverPort) return [];
  const found = await lookup(target.host, { all: true }).catch(() => []);
  return found.map(({ address }) => address);
}
