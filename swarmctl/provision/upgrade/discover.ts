import type { NodeObject } from '../../../common/docker/api-types.ts';
import { CliError } from '../../cli-error.ts';
import type { Context } from '../../context.ts';
import { parseDestination, type SshDestination } from '../../ssh/destination.ts';
import { currentContext, readCurrentCluster } from '../cluster-context.ts';
import { apiOf, readCluster } from '../cluster-reader.ts';
import type { Facts } from '../facts/facts.ts';
import { readInventory } from '../inventory.ts';
import { type Cluster, isMember, nodeName } from '../plan/membership.ts';
import { error, type Problem } from '../plan/problem.ts';
import { machineName } from '../remote/machine.ts';
import { reportProblems } from '../report.ts';
import type { Surveyor } from '../surveyor.ts';
import { type Member, upgradeOrder } from './plan.ts';

export interface Discovery {
  readonly cluster: Cluster;
  /** In upgrade order. */
  readonly members: readonly Member[];
  readonly isCurrentContext: boolean;
}

const isActiveManager = ({ info }: Facts) => Boolean(info?.Swarm.ControlAvailable);

/** Finds the cluster, which is that of a manager among `hosts` or else the current one, and its machines. */
export async function discover(
  context: Context,
  surveyor: Surveyor,
  hosts: readonly SshDestination[],
  skip: readonly string[],
): Promise<Discovery> {
  const listed = await surveyor.inspectQuietly(hosts, error);
  reportProblems(context, surveyor.problems);
  const machines = [...listed];
  const inspect = async (destinations: readonly SshDestination[]) =>
    machines.push(...(await surveyor.inspectQuietly(destinations, error)));

  const isNamed = context.targetFlags?.host || context.targetFlags?.context;
  let manager = isNamed ? undefined : listed.find(isActiveManager);
  const [own] = contextMachine(context);
  const isCurrentContext = !manager || listed.some(({ name }) => own && name === machineName(own));
  if (!manager) {
    // An earlier run may have stopped at the context's own manager.
    const { clusterId, candidates } = await entryPoints(context, !isNamed && listed.length > 0);
    for (const destination of [...candidates, ...(clusterId ? hosts : [])]) {
      await inspect([destination]);
      const facts = machines.find(({ name }) => name === machineName(destination));
      if (!facts || !isActiveManager(facts)) continue;
      if (clusterId && facts.info?.Swarm.Cluster?.ID !== clusterId) continue;
      manager = facts;
      break;
    }
  }
  if (!manager) throw noManager(machines, surveyor.problems);

  const api = apiOf(surveyor.machineOf(manager.name));
  const { info, nodes } = await readCluster(api);
  const inventory = await readInventory(context, info.ID);
  const skipped = new Set(skip.map((name) => findNode(nodes, name).ID));
  const factsOf = (node: NodeObject) => machines.find((facts) => isMachineOf(node, facts));
  const missing = nodes.filter((node) => !skipped.has(node.ID) && !factsOf(node));
  await inspect(missing.flatMap(({ ID }) => inventory.get(ID) ?? []));

  // An unreachable machine matters only if its node needs the upgrade.
  const failures = surveyor.problems.splice(0);
  // Read again: the installation of an interrupted run may have finished meanwhile.
  const cluster = await readCluster(api);
  for (const facts of listed) {
    if (cluster.nodes.some((node) => isMachineOf(node, facts))) continue;
    const text = `not a node of the cluster of ${manager.name}`;
    surveyor.problems.push(error(facts.name, text, 'Omit the machine.'));
  }
  const members = cluster.nodes.map((node) => {
    const [facts, known] = [factsOf(node), inventory.get(node.ID)];
    const failure = failures.find(
      ({ machine }) => !facts && known && machine === machineName(known),
    );
    return { node, facts, failure, isSkipped: skipped.has(node.ID) };
  });
  return { cluster, members: members.sort(upgradeOrder), isCurrentContext };
}

function contextMachine({ api: { host } }: Context): SshDestination[] {
  return host.startsWith('ssh://') ? [{ ...parseDestination(host), socket: undefined }] : [];
}

/** The machines through which the current context's cluster may be reached. */
async function entryPoints(context: Context, isOptional: boolean) {
  const own = contextMachine(context);
  let clusterId = String(currentContext(context)?.Metadata?.['SwarmClusterID'] ?? '');
  try {
    if (!clusterId && own.length === 0) clusterId = (await readCurrentCluster(context)).info.ID;
  } catch (failure) {
    if (!isOptional) throw failure;
  }
  return { clusterId, candidates: [...own, ...(await readInventory(context, clusterId)).values()] };
}

/** A stopped or locked daemon does not report its node ID. */
function isMachineOf(node: NodeObject, facts: Facts): boolean {
  const id = facts.info?.Swarm.NodeID;
  if (id) return id === node.ID;
  const hasAddress = facts.addresses.some(({ ip }) => ip === node.Status.Addr);
  return isMember(facts) && hasAddress && facts.hostname === nodeName(node);
}

function findNode(nodes: readonly NodeObject[], name: string): NodeObject {
  const [node, other] = nodes.filter((each) => each.ID === name || nodeName(each) === name);
  if (node && !other) return node;
  const reason = node ? 'several nodes have this hostname; use an ID' : 'no such node';
  throw new CliError(`--skip ${name}: ${reason}. See \`swarmctl node ls\`.`);
}

function noManager(machines: readonly Facts[], failures: readonly Problem[]): CliError {
  const describe = (facts: Facts) => {
    if (!isMember(facts)) return 'not in a cluster';
    if (!facts.info) return 'swarmd does not respond; see `journalctl -u swarmd` there';
    const { LocalNodeState: state, Error: reason } = facts.info.Swarm;
    if (state === 'locked') return 'locked; run `swarmctl swarm unlock` there';
    return state === 'active' ? 'not a manager of this cluster' : reason || state;
  };
  const lines = [
    'no running manager was found over SSH',
    ...machines.map((facts) => `  ${facts.name}: ${describe(facts)}`),
    ...failures.map(({ machine, text, remedy }) => `  ${machine}: ${text}\n    ${remedy}`),
    'List all machines of the cluster: `swarmctl cluster upgrade [USER@]HOST...`.',
  ];
  return new CliError(lines.join('\n'));
}
