import type { NodeObject } from '../../../../common/api/docker/objects.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';
import { PROVISION_LIMITS } from '../../../../common/limits/provision.ts';
import { CliError, withHint } from '../../../base/cli-error.ts';
import type { SshDestination } from '../../../client/ssh/destination.ts';
import { type Context, print } from '../../../output/context.ts';
import { currentContext } from '../cluster-context.ts';
import { apiOf, readCluster } from '../cluster-reader.ts';
import type { Facts } from '../facts/facts.ts';
import { findManager } from '../find-manager.ts';
import { parseHosts } from '../flags.ts';
import { readInventory, rememberNodes } from '../inventory.ts';
import { type Cluster, isMachineOf } from '../plan/membership.ts';
import { isManager } from '../plan/plan.ts';
import { error } from '../plan/problem.ts';
import { machineName } from '../remote/machine.ts';
import type { Surveyor } from '../surveyor.ts';
import { type Host, hostOf, type Inspection, nodeNamed } from './hosts.ts';

export interface ClusterSurvey extends Inspection {
  readonly cluster: Cluster;
  /** All nodes. Only the machines of managers and of the selected nodes were inspected. */
  readonly hosts: readonly Host[];
  /** One for each word: its node, or else a machine that is no node of the cluster. */
  readonly named: readonly (Host | Facts)[];
}

const NO_SSH = `this command works over SSH, and no SSH destination of this cluster is known
Name a manager with \`swarmctl -H ssh://USER@MANAGER\`. Without SSH, \`swarmctl node drain\` empties a node, and \`swarmctl node rm\` removes one.`;

/** Reads the current context's cluster over SSH. Without words, it selects all nodes. */
export async function surveyCluster(
  context: Context,
  surveyor: Surveyor,
  words: readonly string[],
): Promise<ClusterSurvey> {
  withHint(() => checkLimit(PROVISION_LIMITS.machines, 'hosts', words.length));
  print(context, 'Checking the cluster...');
  const remedy = 'Bring a manager back, or name one with `swarmctl -H ssh://USER@MANAGER`.';
  const manager = await findManager(context, surveyor, { remedy, withoutMachines: NO_SSH });
  const api = apiOf(surveyor.machineOf(manager.name));
  const { info, nodes } = await readCluster(api);
  const inventory = await readInventory(context, info.ID);
  const { inspected } = surveyor;
  const inspect = (destinations: readonly SshDestination[]) =>
    surveyor.inspectQuietly(destinations, error);

  const resolve = async (word: string): Promise<NodeObject | Facts> => {
    const known = nodeNamed(word, nodes, inventory);
    if (known && (inventory.has(known.ID) || known.ID === word)) return known;
    const [typed] = parseHosts([word]) as [SshDestination];
    const anyUser = (one: SshDestination) => machineName({ ...one, user: undefined });
    const destination = [...inventory.values()].find((one) => anyUser(one) === word) ?? typed;
    await inspect([destination]);
    const name = machineName(destination);
    const facts = inspected.find((one) => one.name === name);
    const node = known ?? nodes.find((one) => facts && isMachineOf(one, facts));
    // A machine that is down or has left cannot tell its node ID.
    const guess = () =>
      facts?.info?.Swarm.NodeID ? undefined : nodeNamed(anyUser(typed), nodes, inventory);
    const found = node ?? guess() ?? facts;
    if (found) return found;
    const failure = surveyor.problems.find(({ machine }) => machine === name);
    throw new CliError(
      `no node has the name ${word}: see \`swarmctl node ls\`\nAs a machine: ${failure?.text}`,
    );
  };
  const found: (NodeObject | Facts)[] = [];
  for (const word of words) found.push(await resolve(word));

  const missing = nodes
    .filter((node) => words.length === 0 || found.includes(node) || isManager(node))
    .filter((node) => !inspected.some((facts) => isMachineOf(node, facts)));
  await inspect(missing.flatMap(({ ID }) => inventory.get(ID) ?? []));
  // An unreachable machine matters only to a plan that needs it.
  const inspection = { inventory, inspected, failures: surveyor.problems.splice(0) };
  // Read again: a dead machine's node may have been marked down during the logins.
  const cluster = await readCluster(api);
  const hosts = cluster.nodes.map((node) => hostOf(node, inspection));
  const named = found.flatMap((one): (Host | Facts)[] =>
    'ID' in one ? hosts.filter(({ node }) => node.ID === one.ID) : [one],
  );
  return { ...inspection, cluster, hosts, named: [...new Set(named)] };
}

/** Records the machines, so that a resumed run finds one that can no longer tell its node ID. */
export function rememberHosts(
  context: Context,
  { machineOf }: Surveyor,
  { cluster, hosts, inventory }: ClusterSurvey,
): Promise<void> {
  const added = hosts
    .filter(({ node, state }) => state === 'member' && !inventory.has(node.ID))
    .map(({ node, name }) => [node.ID, machineOf(name).destination] as const);
  return rememberNodes(context, cluster.info.ID, new Map(added), currentContext(context));
}
