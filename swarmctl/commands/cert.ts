import type { Command } from 'commander';
import type { ApiCertificate, ApiCertificateRoot } from '../../common/api/routes.ts';
import { parseRouteName } from '../../common/edge/routes/address.ts';
import { wildcardOf } from '../../common/edge/routes/route.ts';
import { humanDuration } from '../../common/formats/units.ts';
import { CliError } from '../base/cli-error.ts';
import { filtersQuery } from '../client/client.ts';
import { poll } from '../client/poll.ts';
import { filterOption, parseDuration } from '../options/parse.ts';
import { type Context, forEachName, print } from '../output/context.ts';
import { ago } from '../output/human.ts';
import { type Column, LIST_FORMAT, type ListOptions, printList } from '../output/list.ts';
import { applyToRoutes } from '../service/route-wait.ts';

const DEFAULT_TIMEOUT_NS = 300e9;

const COLUMNS: readonly Column<ApiCertificate>[] = [
  { key: 'Host', header: 'HOST', value: ({ Host }) => Host },
  { key: 'TLS', header: 'TLS', value: ({ TLS }) => TLS },
  {
    key: 'Source',
    header: 'SOURCE',
    value: ({ Source }) => Source,
    cell: ({ TLS, Source }) => (TLS === 'acme' ? new URL(Source).host : Source),
  },
  { key: 'State', header: 'STATE', value: ({ State }) => State },
  { key: 'Serial', header: 'SERIAL', value: ({ Serial = '' }) => Serial, hidden: true },
  { ...timeColumn('NotBefore', 'VALID FROM'), hidden: true },
  timeColumn('NotAfter', 'EXPIRES'),
  timeColumn('RenewAt', 'RENEWAL'),
  { key: 'Message', header: 'MESSAGE', value: ({ Message }) => Message },
];

interface RenewFlags {
  readonly detach?: boolean;
  readonly timeout?: number;
}

export function register(parent: Command, context: Context): void {
  parent
    .command('ls')
    .alias('list')
    .description('List the certificates of routes')
    .option(...filterOption('host, state or tls'))
    .option(...LIST_FORMAT)
    .option('-q, --quiet', 'print hosts only')
    .action(async (flags: ListOptions & { filter: string[] }) => {
      printList(context, await list(context, flags.filter), COLUMNS, flags, ({ Host }) => Host);
    });
  parent
    .command('renew')
    .description('Renew certificates now, or retry a failed order; exits with 1 if that fails')
    .argument('<host...>')
    .option('-d, --detach', 'do not wait for the new certificate')
    .option(
      '--timeout <duration>',
      'how long to wait for each certificate, or 0 for no limit (default 5m)',
      parseDuration,
    )
    .action((names: string[], flags: RenewFlags) =>
      forEachName(context, names, (name) => renew(context, name, flags)),
    );
  parent
    .command('root')
    .description('Print the root certificate of the CA behind tls=internal')
    .action(async () => {
      const { PEM } = await context.api.get<ApiCertificateRoot>('/certificates/root');
      print(context, PEM.trimEnd());
    });
}

function list({ api }: Context, filters: readonly string[]): Promise<ApiCertificate[]> {
  return api.get('/certificates', filtersQuery(filters));
}

async function find(context: Context, host: string): Promise<ApiCertificate | undefined> {
  return (await list(context, [`host=${host}`]))[0];
}

async function renew(context: Context, name: string, flags: RenewFlags): Promise<void> {
  const named = parseRouteName(name).host;
  const before = (await find(context, named)) ?? (await find(context, wildcardOf(named)));
  const host = before?.Host ?? named;
  const change = () => reissue(context, host, before, flags);
  const scope = { filters: [`host=${host}`], outcome: 'The certificate is renewed.', quiet: true };
  await (flags.detach ? change() : applyToRoutes(context, scope, change));
}

async function reissue(
  context: Context,
  host: string,
  before: ApiCertificate | undefined,
  { detach, timeout = DEFAULT_TIMEOUT_NS }: RenewFlags,
): Promise<void> {
  await context.api.post(`/certificates/${encodeURIComponent(host)}/renew`);
  if (detach) return print(context, host);
  const deadline = timeout === 0 ? Infinity : performance.now() + timeout / 1e6;
  for await (const current of poll(() => find(context, host))) {
    if (!current) throw new CliError(`${host} no longer has a route with TLS`);
    if (current.Serial && current.Serial !== before?.Serial)
      return print(context, `${host}: renewed, valid until ${current.NotAfter}`);
    if (hasFailed(current))
      throw new CliError(`cannot renew the certificate of ${host}: ${current.Message}`);
    if (performance.now() > deadline)
      throw new CliError(
        `timed out waiting for the certificate of ${host}. The renewal continues: see "swarmctl cert ls".`,
      );
  }
}

/** `expiring` and `expired` outrank `failing`; a failure then shows as a scheduled retry. */
function hasFailed({ State, RenewAt = '' }: ApiCertificate): boolean {
  if (State === 'expiring' || State === 'expired') return Date.parse(RenewAt) > Date.now();
  return State === 'failing';
}

function timeColumn(
  key: 'NotBefore' | 'NotAfter' | 'RenewAt',
  header: string,
): Column<ApiCertificate> {
  return { key, header, value: (row) => row[key] ?? '', cell: (row) => relativeTime(row[key]) };
}

function relativeTime(time: string | undefined): string {
  if (!time) return '';
  const leftMs = Date.parse(time) - Date.now();
  return leftMs > 0 ? `in ${humanDuration(leftMs).toLowerCase()}` : ago(time, Date.now());
}
