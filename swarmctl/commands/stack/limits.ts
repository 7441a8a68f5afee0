import type { Command } from 'commander';
import {
  ANY_DOMAIN,
  type StackLimitsObject,
  type StackLimitsUpdate,
  UNLIMITED,
} from '../../../common/api/stacks/limits.ts';
import { binarySize } from '../../../common/formats/units.ts';
import { CliError } from '../../base/cli-error.ts';
import { collect, parseBytes, parseCount, parseCpus } from '../../options/parse.ts';
import { type Context, print } from '../../output/context.ts';
import { type Column, LIST_FORMAT, type ListOptions, printList } from '../../output/list.ts';
import { removeEach } from '../../output/remove.ts';
import { printWarnings } from '../../service/warnings.ts';

type Amount = number | typeof UNLIMITED;

interface SetFlags {
  readonly replicas?: Amount;
  readonly cpus?: Amount;
  readonly memory?: Amount;
  readonly ports?: readonly string[];
  readonly domains?: readonly string[];
}

const NONE = 'none';

const COLUMNS: readonly Column<StackLimitsObject>[] = [
  { key: 'Stack', header: 'STACK', value: ({ Stack }) => Stack },
  {
    key: 'Replicas',
    header: 'REPLICAS',
    value: ({ Use, Limits }) => ratio(Use.Replicas, Limits.Replicas, String),
  },
  {
    key: 'CPUs',
    header: 'CPUS',
    value: ({ Use, Limits }) => ratio(Use.NanoCPUs, Limits.NanoCPUs, (nanos) => `${nanos / 1e9}`),
  },
  {
    key: 'Memory',
    header: 'MEMORY',
    value: ({ Use, Limits }) => ratio(Use.MemoryBytes, Limits.MemoryBytes, binarySize),
  },
  {
    key: 'Ports',
    header: 'PORTS',
    value: ({ Use, Limits }) => ratio(Use.Ports, Limits.Ports, (ports) => ports.join() || NONE),
  },
  {
    key: 'Domains',
    header: 'DOMAINS',
    value: ({ Limits: { Domains } }) =>
      Domains?.includes(ANY_DOMAIN) ? UNLIMITED : (Domains?.join() ?? NONE),
  },
];

export function register(stack: Command, context: Context): void {
  const limits = stack
    .command('limits')
    .description('Manage the limits of stacks: replicas, CPU, memory, published ports and domains');
  limits
    .command('set')
    .description('Change the given limits of a stack, which need not exist yet')
    .argument('<stack>')
    .option('--replicas <count>', 'replicas of all services, or unlimited', orUnlimited(parseCount))
    .option('--cpus <cpus>', 'CPUs of all replicas, or unlimited', orUnlimited(parseCpus))
    .option(
      '--memory <bytes>',
      'memory of all replicas, e.g. 4g, or unlimited',
      orUnlimited(parseBytes),
    )
    .option(
      '--ports <ranges>',
      'published ports, e.g. 443,8000-8099, or none, or unlimited',
      collect,
    )
    .option(
      '--domains <domains>',
      'domains that deployers may route, with their subdomains, or none, or unlimited',
      collect,
    )
    .action((name: string, flags: SetFlags) => set(context, name, flags));
  limits
    .command('ls')
    .alias('list')
    .description('List the use and the limits of the given stacks, or of all that have limits')
    .argument('[stack...]')
    .option(...LIST_FORMAT)
    .option('-q, --quiet', 'print names only')
    .action((names: string[], flags: ListOptions) => list(context, names, flags));
  limits
    .command('rm')
    .alias('remove')
    .description('Remove all limits of stacks')
    .argument('<stack...>')
    .action((names: string[]) => removeEach(context, names, pathOf));
}

async function set(context: Context, name: string, flags: SetFlags): Promise<void> {
  const body: StackLimitsUpdate = {
    Replicas: flags.replicas,
    NanoCPUs: flags.cpus,
    MemoryBytes: flags.memory,
    Ports: flags.ports && parseList(flags.ports.join()),
    Domains: flags.domains && parseList(flags.domains.join()),
  };
  if (Object.values(body).every((limit) => limit === undefined))
    throw new CliError(
      'specify at least one of --replicas, --cpus, --memory, --ports and --domains',
    );
  printWarnings(context, await context.api.post<StackLimitsObject>(pathOf(name), { body }));
  print(context, name);
}

async function list(context: Context, names: readonly string[], flags: ListOptions): Promise<void> {
  const reports =
    names.length > 0
      ? await Promise.all(names.map((name) => context.api.get<StackLimitsObject>(pathOf(name))))
      : await context.api.get<StackLimitsObject[]>('/stack-limits');
  printList(context, reports, COLUMNS, flags, ({ Stack }) => Stack);
  for (const report of reports) printWarnings(context, report);
}

function orUnlimited(parse: (text: string) => number): (text: string) => Amount {
  return (text) => (text === UNLIMITED ? UNLIMITED : parse(text));
}

function parseList(text: string): string[] | typeof UNLIMITED {
  if (text === UNLIMITED) return UNLIMITED;
  return text === NONE ? [] : text.split(',').map((item) => item.trim());
}

function ratio<T>(use: T, limit: T | undefined, format: (amount: T) => string): string {
  return `${format(use)} / ${limit === undefined ? UNLIMITED : format(limit)}`;
}

function pathOf(name: string): string {
  return `/stacks/${encodeURIComponent(name)}/limits`;
}
