import type { NodeObject } from '../../../../common/api/docker/objects.ts';
import { CliError } from '../../../base/cli-error.ts';
import type { SshDestination } from '../../../client/ssh/destination.ts';
import type { Context } from '../../../output/context.ts';
import { apiOf, readCluster } from '../cluster-reader.ts';
import { contextMachine, findManager, isActiveManager } from '../find-manager.ts';
import { readInventory } from '../inventory.ts';
import { type Cluster, isMachineOf, nodeName } from '../plan/membership.ts';
import { error } from '../plan/problem.ts';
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

/** Finds the cluster, which is that of a manager among `hosts` or else the current one, and its machines. */
export async function discover(
  context: Context,
  surveyor: Surveyor,
  hosts: readonly SshDestination[],
  skip: readonly string[],
): Promise<Discovery> {
  const listed = await surveyor.inspectQuietly(hosts, error);
  reportProblems(context, surveyor.problems);
  const isNamed = context.targetFlags?.host || context.targetFlags?.context;
  const listedManager = isNamed ? undefined : listed.find(isActiveManager);
  const [own] = contextMachine(context);
  const isCurrentContext =
    !listedManager || listed.some(({ name }) => own && name === machineName(own));
  const remedy = 'List all machines of the cluster: `swarmctl cluster upgrade [USER@]HOST...`.';
  const isOptional = !isNamed && listed.length > 0;
  const manager =
    listedManager ?? (await findManager(context, surveyor, { hosts, isOptional, remedy }));

  const api = apiOf(surveyor.machineOf(manager.name));
  const { info, nodes } = await readCluster(api);
  const inventory = await readInventory(context, info.ID);
  const skipped = new Set(skip.map((name) => findNode(nodes, name).ID));
  const factsOf = (node: NodeObject) =>
    surveyor.inspected.find((facts) => isMachineOf(node, facts));
  const missing = nodes.filter((node) => !skipped.has(node.ID) && !factsOf(node));
  await surveyor.inspectQuietly(
    missing.flatMap(({ ID }) => inventory.get(ID) ?? []),
    error,
  );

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

function findNode(nodes: readonly NodeObject[], name: string): NodeObject {
  const [node, other] = nodes.filter((each) => each.ID === name || nodeName(each) === name);
  if (node && !other) return node;
  const reason = node ? 'several nodes have this hostname; use an ID' : 'no such node';
  throw new CliError(`--skip ${name}: ${reason}. See \`swarmctl node ls\`.`);
}
