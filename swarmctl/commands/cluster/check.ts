import type { Command } from 'commander';
import { plural } from '../../../common/base/text.ts';
import { CliError } from '../../base/cli-error.ts';
import type { SshDestination } from '../../client/ssh/destination.ts';
import { currentContext, readCurrentCluster } from '../../cluster/provision/cluster-context.ts';
import { readCluster } from '../../cluster/provision/cluster-reader.ts';
import { checkExposure } from '../../cluster/provision/exposure/check.ts';
import {
  addAddressFlag,
  HOSTS_HELP,
  type ProvisionFlags,
  parseHosts,
  parseSelectors,
} from '../../cluster/provision/flags.ts';
import { describeDataPath } from '../../cluster/provision/network/data-path.ts';
import {
  isMember,
  nodeName,
  nodeOf,
  unreadyReason,
} from '../../cluster/provision/plan/membership.ts';
import type { Survey } from '../../cluster/provision/plan/plan.ts';
import { error } from '../../cluster/provision/plan/problem.ts';
import { preflight } from '../../cluster/provision/provision.ts';
import { planTable, reportProblems } from '../../cluster/provision/report.ts';
import { Surveyor } from '../../cluster/provision/surveyor.ts';
import { type Context, print } from '../../output/context.ts';

export function register(cluster: Command, context: Context): void {
  const command = cluster
    .command('check')
    .description(
      'Check machines, the network between them and their open ports over SSH, and change nothing',
    )
    .argument('[host...]', `${HOSTS_HELP} (default: the nodes of the current cluster)`);
  addAddressFlag(command).action((hosts: string[], flags: ProvisionFlags) =>
    Surveyor.use(context, (surveyor) => check(context, surveyor, hosts, flags)),
  );
}

async function check(
  context: Context,
  surveyor: Surveyor,
  hosts: readonly string[],
  { advertiseAddr }: ProvisionFlags,
): Promise<void> {
  if (hosts.length === 0 && advertiseAddr.length > 0) {
    throw new CliError('--advertise-addr requires a list of hosts');
  }
  const destinations = parseHosts(hosts);
  const selectors = parseSelectors(advertiseAddr, destinations);
  const survey = await (hosts.length > 0
    ? surveyHosts(context, surveyor, destinations)
    : surveyCluster(context, surveyor));
  for (const node of survey.cluster?.nodes ?? []) {
    const reason = unreadyReason(node);
    if (reason) surveyor.problems.push(error(nodeName(node), reason, 'See `swarmctl why`.'));
  }
  const { plan, addresses, dataPath } = await preflight(surveyor, survey, { selectors });
  await checkExposure(context, surveyor, survey);
  reportProblems(context, surveyor.problems);
  if (plan.nodes.length === 0) throw new CliError('\nNo machine was checked: list the hosts.');
  print(context, planTable(plan, addresses, { showsSteps: false }));
  for (const line of describeDataPath(dataPath)) print(context, line);
  print(context, `${plural(plan.nodes.length, 'machine')} passed the checks.`);
}

async function surveyCluster(context: Context, surveyor: Surveyor): Promise<Survey> {
  const cluster = await readCurrentCluster(context);
  print(context, `Checking ${plural(cluster.nodes.length, 'node')}...`);
  const nodes = [...cluster.nodes].sort((a, b) => nodeName(a).localeCompare(nodeName(b)));
  return { machines: await surveyor.inspectNodes(cluster, nodes, error), peers: [], cluster };
}

/** Members of the current context's cluster are not foreign. */
async function surveyHosts(
  context: Context,
  surveyor: Surveyor,
  destinations: readonly SshDestination[],
): Promise<Survey> {
  const machines = await surveyor.inspect(destinations);
  let cluster = await surveyor.findResumable(machines);
  if (!cluster && machines.some(isMember) && currentContext(context)) {
    const current = await readCluster(context.api).catch(() => undefined);
    if (machines.some((facts) => nodeOf(current, facts))) cluster = current;
  }
  return { machines, peers: [], cluster };
}
