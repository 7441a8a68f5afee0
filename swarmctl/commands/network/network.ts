import { isIP } from 'node:net';
import type { Command } from 'commander';
import type { NetworkObject } from '../../../common/api/docker/objects.ts';
import { overlaps } from '../../../common/net/dual-stack.ts';
import { CliError } from '../../base/cli-error.ts';
import { filtersQuery, isNotFound } from '../../client/client.ts';
import { parsePriority } from '../../options/container-networks.ts';
import {
  collect,
  collectCsv,
  collectParsed,
  filterOption,
  splitCsv,
  toMap,
} from '../../options/parse.ts';
import { addPrune, titled } from '../../options/prune.ts';
import { type Context, forEachName, print } from '../../output/context.ts';
import { labelsText, naturalCompare, shortId } from '../../output/human.ts';
import { addInspect } from '../../output/inspect.ts';
import { type Column, LIST_FORMAT, printList } from '../../output/list.ts';
import { addDoctor } from './doctor.ts';
import { addTrace } from './trace.ts';

interface CreateFlags {
  attachable?: boolean;
  auxAddress: string[];
  configFrom?: string;
  configOnly?: boolean;
  driver: string;
  gateway: string[];
  ingress?: boolean;
  internal?: boolean;
  ipRange: string[];
  ipamDriver: string;
  ipamOpt: string[];
  ipv4?: boolean;
  ipv6?: boolean;
  label: string[];
  opt: string[];
  scope: string;
  subnet: string[];
}

export function register(program: Command, context: Context): void {
  const network = program.command('network').description('Manage networks');
  addCreate(network, context);
  addDoctor(network, context);
  addEnlarge(network, context);
  addTrace(network, context);
  network
    .command('ls')
    .alias('list')
    .description('List networks')
    .option(...filterOption('driver, id, label, name, scope, type or dangling'))
    .option(...LIST_FORMAT)
    .option('--no-trunc', 'do not truncate IDs')
    .option('-q, --quiet', 'print IDs only')
    .action((flags) => list(context, flags));
  addInspect(network, context, {
    kind: 'network',
    fetch: (name, { verbose }) =>
      context.api.get(`/networks/${encodeURIComponent(name)}`, verbose ? { verbose: true } : {}),
    missing: (name) => `Error response from daemon: network ${name} not found`,
  }).option('-v, --verbose', 'include services and tasks from all nodes');
  network
    .command('rm')
    .alias('remove')
    .description('Remove networks')
    .argument('<network...>')
    .option('-f, --force', 'do not fail if the network does not exist')
    .action((names: string[], { force = false }) =>
      forEachName(context, names, (name) => removeNetwork(context, name, force)),
    );
  addConnect(network, context);
  addPrune(network, context, {
    path: '/networks/prune',
    description: 'Remove unused networks',
    warning: () => 'This will remove all custom networks not used by at least one container.',
    report: ({ NetworksDeleted }: { NetworksDeleted: readonly string[] | null }) =>
      titled('Deleted Networks:', NetworksDeleted ?? []),
  });
  network
    .command('disconnect')
    .description('Disconnect a container from a network')
    .argument('<network>')
    .argument('<container>')
    .option('-f, --force', 'disconnect even if the container no longer exists')
    .action((name: string, container: string, flags) =>
      context.api.post(`/networks/${encodeURIComponent(name)}/disconnect`, {
        body: { Container: container, Force: flags.force ?? false },
      }),
    );
}

function addCreate(network: Command, context: Context): void {
  network
    .command('create')
    .description('Create a network')
    .argument('<network>')
    .option('--attachable', 'allow standalone containers to attach to an overlay network')
    .option(
      '--aux-address <name=ip>',
      'reserve an address so that it is never allocated',
      collect,
      [],
    )
    .option('--config-from <network>', 'copy the configuration from this config-only network')
    .option('--config-only', 'create a configuration template for --config-from')
    .option('-d, --driver <driver>', 'network driver: bridge or overlay', 'bridge')
    .option('--gateway <ip>', 'gateway address of a subnet', collectCsv, [])
    .option('--ingress', 'create the ingress network of the routing mesh')
    .option('--internal', 'block egress from the network')
    .option(
      '--ip-range <cidr>',
      'allocate addresses only from this part of the subnet',
      collectCsv,
      [],
    )
    .option('--ipam-driver <driver>', 'IP address management (IPAM) driver', 'default')
    .option('--ipam-opt <key=value>', 'set an IPAM driver option', collect, [])
    .option('--ipv4', 'enable IPv4 (the default)')
    .option('--no-ipv4', 'disable IPv4 (same as --ipv4=false); requires --ipv6')
    .option('--ipv6', 'enable IPv6')
    .option('--label <key=value>', 'set a label', collect, [])
    .option('-o, --opt <key=value>', 'set a driver option', collect, [])
    .option('--scope <scope>', 'network scope: local or swarm', '')
    .option('--subnet <cidr>', 'subnet in CIDR notation', collectCsv, [])
    .action(async (name: string, flags: CreateFlags) => {
      const body = createBody(name, flags);
      const { Id, Warning } = await context.api.post<{ Id: string; Warning?: string }>(
        '/networks/create',
        { body },
      );
      if (Warning) context.err.write(`WARNING: ${Warning}\n`);
      print(context, Id);
    });
}

function createBody(name: string, flags: CreateFlags): object {
  return {
    Name: name,
    Driver: flags.driver,
    Scope: flags.scope,
    ...(flags.ipv4 === false ? { EnableIPv4: false } : {}),
    EnableIPv6: flags.ipv6 ?? false,
    IPAM: { Driver: flags.ipamDriver, Options: toMap(flags.ipamOpt), Config: ipamConfig(flags) },
    Internal: flags.internal ?? false,
    Attachable: flags.attachable ?? false,
    Ingress: flags.ingress ?? false,
    ...(flags.configOnly ? { ConfigOnly: true } : {}),
    ...(flags.configFrom ? { ConfigFrom: { Network: flags.configFrom } } : {}),
    Options: toMap(flags.opt),
    Labels: toMap(flags.label),
  };
}

/** Assigns each gateway, range and auxiliary address to the subnet that contains it. */
function ipamConfig({ auxAddress, gateway, ipRange, subnet: subnets }: CreateFlags): object[] {
  const reserved = Object.entries(toMap(auxAddress));
  if (subnets.length === 0 && gateway.length + ipRange.length + reserved.length > 0) {
    throw new CliError('--gateway, --ip-range and --aux-address require --subnet');
  }
  // An address outside all subnets goes to the first one, so that the daemon reports the error.
  const homeOf = (text: string) =>
    Math.max(
      0,
      subnets.findIndex((one) => isIn(one, text)),
    );
  return subnets.map((subnet, i) => {
    const [[IPRange, ...ranges], [Gateway, ...gateways]] = [ipRange, gateway].map((all) =>
      all.filter((text) => homeOf(text) === i),
    ) as [string[], string[]];
    if (ranges.length + gateways.length > 0) {
      throw new CliError('every --gateway and --ip-range must be within a --subnet');
    }
    const own = reserved.filter(([, address]) => homeOf(address) === i);
    return {
      Subnet: subnet,
      ...(IPRange ? { IPRange } : {}),
      ...(Gateway ? { Gateway } : {}),
      ...(own.length > 0 ? { AuxiliaryAddresses: Object.fromEntries(own) } : {}),
    };
  });
}

/** Tests an address, or the first address of a range. */
function isIn(subnet: string, text: string): boolean {
  const [[first = '', length = ''], [address = '']] = [subnet.split('/'), text.split('/')];
  const family = isIP(first);
  const bits = family === 4 ? 32 : 128;
  if (!family || isIP(address) !== family || !/^\d+$/.test(length) || Number(length) > bits)
    return false;
  return overlaps(subnet, `${address}/${bits}`);
}

/** A comma starts the next option, unless a further sysctl or a word without `=` follows it. */
function splitDriverOptions(text: string): string[] {
  return text.includes('"') ? splitCsv(text) : text.split(/,(?!net\.)(?=[^,]*=)/).filter(Boolean);
}

function addConnect(network: Command, context: Context): void {
  network
    .command('connect')
    .description('Connect a running or stopped container to a network')
    .argument('<network>')
    .argument('<container>')
    .option('--alias <name>', 'add a DNS alias for the container on this network', collectCsv, [])
    .option(
      '--driver-opt <key=value>',
      'set a driver option',
      collectParsed(splitDriverOptions),
      [],
    )
    .option(
      '--gw-priority <number>',
      'gateway priority; the network with the highest provides the default gateway',
      parsePriority,
    )
    .option('--ip <address>', 'static IPv4 address')
    .option('--ip6 <address>', 'static IPv6 address')
    .option('--link <container[:alias]>', 'resolve another container by an alias', collect, [])
    .option(
      '--link-local-ip <address>',
      'add a link-local address, on a local bridge network',
      collectCsv,
      [],
    )
    .action((name: string, container: string, flags) =>
      context.api.post(`/networks/${encodeURIComponent(name)}/connect`, {
        body: {
          Container: container,
          EndpointConfig: {
            IPAMConfig: {
              ...(flags.ip ? { IPv4Address: flags.ip } : {}),
              ...(flags.ip6 ? { IPv6Address: flags.ip6 } : {}),
              ...(flags.linkLocalIp.length > 0 ? { LinkLocalIPs: flags.linkLocalIp } : {}),
            },
            Aliases: flags.alias.length > 0 ? flags.alias : null,
            ...(flags.link.length > 0 ? { Links: flags.link } : {}),
            DriverOpts: toMap(flags.driverOpt),
            ...(flags.gwPriority ? { GwPriority: flags.gwPriority } : {}),
          },
        },
      }),
    );
}

async function list(
  context: Context,
  flags: { filter: string[]; format?: string; quiet?: boolean; trunc: boolean },
): Promise<void> {
  const networks = await context.api.get<NetworkObject[]>('/networks', filtersQuery(flags.filter));
  networks.sort((a, b) => naturalCompare(a.Name, b.Name));
  const id = (network: NetworkObject) => (flags.trunc ? shortId(network.Id) : network.Id);
  const columns: Column<NetworkObject>[] = [
    { key: 'ID', header: 'NETWORK ID', value: id },
    { key: 'Name', header: 'NAME', value: (network) => network.Name },
    { key: 'Driver', header: 'DRIVER', value: (network) => network.Driver },
    { key: 'Scope', header: 'SCOPE', value: (network) => network.Scope },
    { key: 'CreatedAt', header: 'CREATED AT', value: (network) => network.Created, hidden: true },
    { key: 'IPv4', header: 'IPV4', value: (network) => String(network.EnableIPv4), hidden: true },
    { key: 'IPv6', header: 'IPV6', value: (network) => String(network.EnableIPv6), hidden: true },
    {
      key: 'Internal',
      header: 'INTERNAL',
      value: (network) => String(network.Internal),
      hidden: true,
    },
    { key: 'Labels', header: 'LABELS', value: ({ Labels }) => labelsText(Labels), hidden: true },
  ];
  printList(context, networks, columns, flags, id);
}

async function removeNetwork(context: Context, name: string, force: boolean): Promise<void> {
  try {
    await context.api.delete(`/networks/${encodeURIComponent(name)}`);
    print(context, name);
  } catch (error) {
    if (!(force && isNotFound(error))) throw error;
  }
}

function addEnlarge(network: Command, context: Context): void {
  network
    .command('enlarge')
    .description('Add a subnet to the ingress network, without interrupting published ports')
    .argument('<network>')
    .option('--subnet <cidr>', 'IPv4 subnet to add (default: a free /16 of the address pool)')
    .action(async (name: string, { subnet = '' }: { subnet?: string }) => {
      const { Subnet, Warnings } = await context.api.post<{ Subnet: string; Warnings: string[] }>(
        `/networks/${encodeURIComponent(name)}/enlarge`,
        { body: { Subnet: subnet } },
      );
      for (const warning of Warnings) context.err.write(`WARNING: ${warning}\n`);
      print(context, Subnet);
    });
}
