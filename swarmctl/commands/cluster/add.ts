import { type Command, Option } from 'commander';
import { plural } from '../../../common/base/text.ts';
import { PROVISION_LIMITS } from '../../../common/limits/provision.ts';
import { CliError } from '../../base/cli-error.ts';
import { currentContext, readCurrentCluster } from '../../cluster/provision/cluster-context.ts';
import { readCluster } from '../../cluster/provision/cluster-reader.ts';
import {
  addProvisionFlags,
  HOSTS_HELP,
  type ProvisionFlags,
  parseHosts,
  parseSelectors,
} from '../../cluster/provision/flags.ts';
import { rememberNodes } from '../../cluster/provision/inventory.ts';
import { nodeOf, unreadyReason } from '../../cluster/provision/plan/membership.ts';
import { isManager } from '../../cluster/provision/plan/plan.ts';
import { warning } from '../../cluster/provision/plan/problem.ts';
import { provision } from '../../cluster/provision/provision.ts';
import { Surveyor } from '../../cluster/provision/surveyor.ts';
import { type Context, print } from '../../output/context.ts';

export function register(cluster: Command, context: Context): void {
  const role = new Option('--role <role>', 'role of all new nodes');
  const command = cluster
    .command('add')
    .description('Install swarm-ts on machines over SSH, and join them to the current cluster')
    .argument('<host...>', HOSTS_HELP)
    .addOption(role.choices(['manager', 'worker']).conflicts('managers'));
  addProvisionFlags(command).action((hosts: string[], flags: ProvisionFlags) =>
    Surveyor.use(context, (surveyor) => add(context, surveyor, hosts, flags)),
  );
}

async function add(
  context: Context,
  surveyor: Surveyor,
  hosts: readonly string[],
  flags: ProvisionFlags,
): Promise<void> {
  const { api } = context;
  const destinations = parseHosts(hosts);
  const selectors = parseSelectors(flags.advertiseAddr, destinations);
  const { info } = await readCurrentCluster(context);
  if (!info.JoinTokens?.Worker?.startsWith('SWMTKN-')) {
    throw new CliError('adding nodes requires the admin role: see `swarmctl whoami`');
  }

  const machines = await surveyor.inspect(destinations);
  // Read again: the join of an interrupted run may have finished meanwhile.
  const cluster = await readCluster(api);
  const listed = new Set(machines.map((facts) => nodeOf(cluster, facts)));
  const others = cluster.nodes
    .filter((node) => !listed.has(node) && !unreadyReason(node))
    .sort((a, b) => Number(isManager(b)) - Number(isManager(a)))
    .slice(0, PROVISION_LIMITS.peers.max);
  const peers = await surveyor.inspectNodes(cluster, others, warning);

  const stored = currentContext(context);
  const summary = `This extends the cluster ${stored ? `"${stored.Name}" ` : ''}at ${api.host}.`;
  const target = { machines, peers, cluster, manager: api, summary };
  const inventory = await provision(context, surveyor, target, { ...flags, selectors });
  if (!inventory) return;
  await rememberNodes(context, info.ID, inventory, stored);
  const { nodes } = await readCluster(api);
  const managers = plural(nodes.filter(isManager).length, 'manager');
  print(context, `\nThe cluster has ${plural(nodes.length, 'node')}, ${managers}.`);
}
