import { type Command, Option } from 'commander';
import { DATA_PATH_ENCRYPTIONS } from '../../../common/api/cluster/data-path.ts';
import { plural } from '../../../common/base/text.ts';
import { CliError } from '../../base/cli-error.ts';
import { ApiClient } from '../../client/client.ts';
import { destinationUrl } from '../../client/ssh/destination.ts';
import { chooseContext, verifyContext } from '../../cluster/provision/cluster-context.ts';
import { apiOf, readCluster } from '../../cluster/provision/cluster-reader.ts';
import {
  addProvisionFlags,
  HOSTS_HELP,
  type ProvisionFlags,
  parseDataPathPort,
  parseHosts,
  parsePools,
  parseSelectors,
} from '../../cluster/provision/flags.ts';
import { rememberNodes } from '../../cluster/provision/inventory.ts';
import { isManager } from '../../cluster/provision/plan/plan.ts';
import { error } from '../../cluster/provision/plan/problem.ts';
import { provision } from '../../cluster/provision/provision.ts';
import { reportProblems } from '../../cluster/provision/report.ts';
import { Surveyor } from '../../cluster/provision/surveyor.ts';
import { findTarget } from '../../contexts/resolve-target.ts';
import { configuredContext } from '../../contexts/selection.ts';
import { checkContextName, useContext } from '../../contexts/store.ts';
import { collectParsed } from '../../options/parse.ts';
import { type Context, print } from '../../output/context.ts';

interface Flags extends ProvisionFlags {
  readonly name?: string;
}

export function register(cluster: Command, context: Context): void {
  const command = cluster
    .command('create')
    .description('Install swarm-ts on machines over SSH, form a cluster and save its context')
    .argument('<host...>', `${HOSTS_HELP}; the first three become managers`)
    .option('--name <name>', "name of the context (default: the first manager's hostname)")
    .option(
      '--data-path-port <port>',
      'UDP port for VXLAN traffic (default: 4789)',
      parseDataPathPort,
    )
    .addOption(
      new Option(
        '--data-path-encryption <method>',
        'encryption of all traffic on overlay networks (default: wireguard on public addresses, where possible)',
      ).choices(DATA_PATH_ENCRYPTIONS),
    )
    .option(
      '--default-addr-pool <cidr>',
      'address pool that network subnets are allocated from',
      collectParsed(parsePools),
      [],
    );
  addProvisionFlags(command).action((hosts: string[], flags: Flags) =>
    Surveyor.use(context, (surveyor) => create(context, surveyor, hosts, flags)),
  );
}

async function create(
  context: Context,
  surveyor: Surveyor,
  hosts: readonly string[],
  flags: Flags,
): Promise<void> {
  const destinations = parseHosts(hosts);
  const selectors = parseSelectors(flags.advertiseAddr, destinations);
  const name = flags.name ?? context.targetFlags?.context;
  if (name !== undefined) checkContextName(name);
  if (flags.managers && flags.managers > hosts.length) {
    throw new CliError(`--managers ${flags.managers} requires at least that many machines`);
  }

  const machines = await surveyor.inspect(destinations);
  const cluster = await surveyor.findResumable(machines);
  const first = machines.find(({ info }) => info?.Swarm.ControlAvailable) ?? machines[0];
  if (!first) return reportProblems(context, surveyor.problems);
  const machine = surveyor.machineOf(first.name);
  const stored = await chooseContext(context, {
    name,
    clusterId: cluster?.info.ID,
    hostname: first.hostname,
    host: destinationUrl(machine.destination),
  });
  if (!stored) {
    const remedy = 'Choose another --name, or remove it with `swarmctl context rm`.';
    surveyor.problems.push(error('', `context "${name}" already exists`, remedy));
  }

  const manager = apiOf(machine);
  const summary = `This ${cluster ? 'completes the' : 'creates a'} cluster, and makes "${stored?.Name}" the current context.`;
  const target = { machines, peers: [], cluster, manager, summary };
  const inventory = await provision(context, surveyor, target, { ...flags, selectors });
  if (!inventory || !stored) return;

  const { info, nodes } = await readCluster(manager);
  await rememberNodes(context, info.ID, inventory, stored);
  const saved = await findTarget({ context: stored.Name }, context);
  await verifyContext(new ApiClient(saved.host, saved), stored.Name, info.ID);
  const previous = configuredContext(context);
  await useContext(context, stored.Name);
  const managers = plural(nodes.filter(isManager).length, 'manager');
  print(context, `\nThe cluster is ready: ${plural(nodes.length, 'node')}, ${managers}.`);
  print(context, `The current context is "${stored.Name}" (${saved.host}).`);
  if (previous !== stored.Name) {
    print(context, `The docker CLI uses it too. To go back: swarmctl context use ${previous}`);
  }
  if (first.has.has('dockerd')) {
    print(context, `On ${first.name}, the docker CLI reaches Docker instead of this cluster.`);
  }
  print(context, 'Next, run `swarmctl stack deploy` in a directory with a Compose file.');
}
