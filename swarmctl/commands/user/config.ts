import { type Command, InvalidArgumentError, Option } from 'commander';
import type { UserEndpoint, UserPortStatus } from '../../../common/api/access/users.ts';
import { isPort } from '../../../common/net/port.ts';
import { CliError } from '../../base/cli-error.ts';
import {
  checkHosts,
  describeProblems,
  hostsOf,
  type Served,
  USER_API_PATH,
  updatePort,
} from '../../cluster/user/port.ts';
import { collect, parseCount } from '../../options/parse.ts';
import { type Context, print } from '../../output/context.ts';
import { compile, render } from '../../output/list.ts';
import { renderTable } from '../../output/table.ts';

interface Flags {
  readonly enable?: boolean;
  readonly disable?: boolean;
  readonly port?: number;
  readonly nameAdd?: readonly string[];
  readonly nameRm?: readonly string[];
  readonly format?: string;
}

export function register(user: Command, context: Context): void {
  user
    .command('config')
    .description('Show or change the port on which the managers serve users')
    .option('--enable', 'open the port, as "user create" does')
    .addOption(new Option('--disable', 'close the port; the users stay').conflicts('enable'))
    .option('--port <port>', 'TCP port (default: 2378)', parsePort)
    .option(
      '--name-add <name>',
      "add a DNS name or IP address to the managers' certificates",
      collect,
    )
    .option('--name-rm <name>', 'remove such a name', collect)
    .option('-f, --format <template>', 'output format: a Go template or "json"')
    .action((flags: Flags) => configure(context, flags));
}

async function configure(context: Context, { format, ...changes }: Flags): Promise<void> {
  const before = await context.api.get<UserEndpoint>(USER_API_PATH);
  if (!before.Cluster) {
    throw new CliError('"user config" requires swarmd 0.4.0: run "swarmctl cluster upgrade"');
  }
  const isChange = Object.keys(changes).length > 0;
  const served = before as Served;
  const { Cluster } = isChange ? await change(context, served, changes) : served;
  if (format === 'json') print(context, JSON.stringify(Cluster));
  else print(context, format ? render(compile(format), Cluster) : describe(Cluster));
}

async function change(context: Context, before: Served, flags: Flags): Promise<Served> {
  const { enable, disable, port, nameAdd = [], nameRm = [] } = flags;
  const old = before.Cluster;
  const missing = nameRm.find((name) => !old.Names.includes(name));
  if (missing) throw new CliError(`--name-rm ${missing}: no such name; see "swarmctl user config"`);
  const names = [...old.Names.filter((name) => !nameRm.includes(name)), ...nameAdd];
  const { served } = await updatePort(context, before, {
    Enabled: disable ? false : enable,
    Port: port,
    Names: nameAdd.length + nameRm.length > 0 ? names : undefined,
  });
  const { Enabled, Port, Managers } = served.Cluster;
  const warn = (text: string) => context.err.write(`WARNING: ${text}\n`);
  const own = Managers.filter(({ HasOption }) => HasOption).map(({ Hostname }) => Hostname);
  if (own.length > 0 && (disable || port)) {
    warn(`user-api-addr in swarmd.yaml takes precedence on ${own.join(', ')}`);
  }
  if (old.Enabled && Port !== old.Port) {
    warn(`existing contexts use port ${old.Port}: replace them with "swarmctl user renew"`);
  }
  const problems = Enabled ? await checkHosts(served, hostsOf(served.Cluster), true) : new Map();
  if (problems.size > 0) warn(await describeProblems(context, problems));
  return served;
}

function describe({ Enabled, Port, Names, Managers }: UserPortStatus): string {
  const rows = Managers.map(({ Hostname, Host, HasOption }) => [
    Hostname,
    Host ?? '-',
    HasOption ? 'user-api-addr' : 'user config',
  ]);
  return [
    `Enabled:  ${Enabled}`,
    `Port:     ${Port}`,
    `Names:    ${Names.join(', ') || 'none'}`,
    '',
    renderTable(['MANAGER', 'ENDPOINT', 'SET BY'], rows),
  ].join('\n');
}

function parsePort(text: string): number {
  const port = parseCount(text);
  if (isPort(port)) return port;
  throw new InvalidArgumentError('A port is 1 to 65535.');
}
