import type { Command } from 'commander';
import type { ApiRouteConfig } from '../../../common/api/routes.ts';
import { readAtMost } from '../../../common/async/read-at-most.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import { plural } from '../../../common/base/text.ts';
import { headerBytesOf, keepAliveSecondsOf } from '../../../common/edge/routes/entry-settings.ts';
import {
  expected,
  millisecondsOf,
  portOf,
  sourceRangeOf,
} from '../../../common/edge/routes/values.ts';
import { splitPemBundle } from '../../../common/formats/pem.ts';
import { decodeText, PEM, readTextFile } from '../../../common/formats/text-file.ts';
import { binarySize, parseSize } from '../../../common/formats/units.ts';
import { checkLimit, type Limit } from '../../../common/limits/limit.ts';
import { ROUTE_LIMITS } from '../../../common/limits/routes.ts';
import { CliError } from '../../base/cli-error.ts';
import { retryStale } from '../../client/retry-stale.ts';
import { collect, collectCsv, parseBoolean } from '../../options/parse.ts';
import { type Context, print } from '../../output/context.ts';
import { linePrinter } from '../../output/list.ts';
import { applyToRoutes } from '../../service/route-wait.ts';
import { changeList, constraintKey } from '../../service/spec/list-changes.ts';

const PATH = '/routes/config';

type Patch = Partial<Record<keyof ApiRouteConfig, unknown>>;

interface ConfigFlags {
  readonly constraintAdd: string[];
  readonly constraintRm: string[];
  readonly httpPort?: number;
  readonly httpsPort?: number;
  readonly overridePublishedPorts?: boolean;
  readonly trustedProxyAdd: string[];
  readonly trustedProxyRm: string[];
  readonly proxyProtocol?: boolean;
  readonly maxHeaderSize?: number;
  readonly keepAliveTimeout?: number;
  readonly acmeAgreeTerms?: boolean;
  readonly acmeEmail?: string;
  readonly acmeDirectory?: string;
  readonly acmeCa?: string;
  readonly acmeProfile?: string;
  readonly acmeEabKeyId?: string;
  readonly acmeEabHmacKeyFile?: string;
  readonly detach?: boolean;
  readonly format?: string;
}

export function register(parent: Command, context: Context): void {
  parent
    .command('config')
    .description(
      'Show or change the settings of entry nodes and ACME; an empty value resets an ACME setting',
    )
    .option(
      '--constraint-add <constraint>',
      'add a constraint that entry nodes must satisfy',
      collect,
      [],
    )
    .option('--constraint-rm <constraint>', 'remove a constraint', collect, [])
    .option('--http-port <port>', 'HTTP port of the entry nodes', portOf)
    .option('--https-port <port>', 'HTTPS port of the entry nodes', portOf)
    .option(
      '--override-published-ports [bool]',
      'take new connections to these ports from services that publish them, for a cutover',
      parseBoolean,
    )
    .option(
      '--trusted-proxy-add <cidr>',
      'keep the forwarding headers from this address or range',
      collectCsv,
      [],
    )
    .option('--trusted-proxy-rm <cidr>', 'remove a trusted proxy', collectCsv, [])
    .option('--proxy-protocol [bool]', 'require a PROXY header from trusted proxies', parseBoolean)
    .option(
      '--max-header-size <size>',
      "largest size of a request's URL and headers; 0 is the default, 32k",
      parseHeaderSize,
    )
    .option(
      '--keep-alive-timeout <duration>',
      'how long an idle client connection stays open; 0 is the default: 2m, or 620s with trusted proxies',
      parseKeepAlive,
    )
    .option('--acme-agree-terms [bool]', "agree to the ACME CA's terms of service", parseBoolean)
    .option('--acme-email <address>', 'contact address of the ACME account')
    .option(
      '--acme-directory <url>',
      'ACME directory; a change resets the agreement and the external account binding',
    )
    .option(
      '--acme-ca <file>',
      "PEM file of the CA that signed the directory's own TLS certificate",
    )
    .option('--acme-profile <name>', 'certificate profile, such as shortlived')
    .option('--acme-eab-key-id <id>', 'key ID for external account binding')
    .option(
      '--acme-eab-hmac-key-file <file>',
      'file with the HMAC key for external account binding, or - for standard input',
    )
    .option('-d, --detach', 'do not wait for the entry nodes and for certificates')
    .option('--format <template>', 'output format: a Go template or "json"')
    .action(async (flags: ConfigFlags) => {
      // An invalid template fails before anything changes.
      const show = flags.format ? linePrinter(flags.format, describe) : describe;
      if (!isChange(flags)) return print(context, show(await context.api.get(PATH)));
      const values = await valuesOf(context, flags);
      const save = async () =>
        print(context, show(await retryStale(() => update(context, flags, values))));
      const scope = {
        filters: [],
        outcome: 'The settings are saved.',
        quiet: Boolean(flags.format),
      };
      await (flags.detach ? save() : applyToRoutes(context, scope, save));
    });
}

function parseHeaderSize(text: string): number {
  const bytes = parseSize(text || '0');
  if (bytes === undefined) throw expected('the header size', text, 'a size such as 64k');
  checkLimit(ROUTE_LIMITS.headerBytes, '--max-header-size', bytes);
  return bytes;
}

function parseKeepAlive(text: string): number {
  if (/^(0[smh]?)?$/.test(text)) return 0;
  return Math.ceil(millisecondsOf('--keep-alive-timeout', text, ROUTE_LIMITS.keepAlive) / 1_000);
}

function isChange({ detach: _detach, format: _format, ...settings }: ConfigFlags): boolean {
  return Object.values(settings).flat().length > 0;
}

async function update(
  { api }: Context,
  flags: ConfigFlags,
  values: Patch,
): Promise<ApiRouteConfig> {
  const stored = await api.get<ApiRouteConfig>(PATH);
  const patch = { ...values, ...listsOf(stored, flags) };
  return api.post<ApiRouteConfig>(PATH, { body: { ...patch, Version: stored.Version } });
}

function listsOf(stored: ApiRouteConfig, flags: ConfigFlags): Patch {
  const range = (value: string) => sourceRangeOf('a trusted proxy', value.trim());
  return {
    Constraints: changed(
      'constraint',
      stored.Constraints,
      flags.constraintAdd,
      flags.constraintRm.map(constraintKey),
    ),
    TrustedProxies: changed(
      'trusted proxy',
      stored.TrustedProxies,
      flags.trustedProxyAdd.map(range),
      flags.trustedProxyRm.map(range),
    ),
  };
}

async function valuesOf(context: Context, flags: ConfigFlags): Promise<Patch> {
  return {
    HTTPPort: flags.httpPort,
    HTTPSPort: flags.httpsPort,
    OverridePublishedPorts: flags.overridePublishedPorts,
    ProxyProtocol: flags.proxyProtocol,
    MaxHeaderBytes: flags.maxHeaderSize,
    KeepAliveSeconds: flags.keepAliveTimeout,
    ACMEDirectory: flags.acmeDirectory,
    ACMETermsAgreed: flags.acmeAgreeTerms,
    ACMEEmail: flags.acmeEmail,
    ACMECA: flags.acmeCa && (await readText(context, flags.acmeCa, ROUTE_LIMITS.acmeCa)),
    ACMEProfile: flags.acmeProfile,
    ACMEEABKeyID: flags.acmeEabKeyId,
    ACMEEABHMACKey:
      flags.acmeEabHmacKeyFile &&
      (await readText(context, flags.acmeEabHmacKeyFile, ROUTE_LIMITS.acmeSetting)),
  };
}

function changed(
  subject: string,
  stored: readonly string[],
  add: readonly string[],
  remove: readonly string[],
): string[] | undefined {
  const missing = remove.find((value) => !stored.includes(value));
  if (missing !== undefined)
    throw new CliError(
      `no such ${subject}: ${missing} (configured: ${stored.join(', ') || 'none'})`,
    );
  return add.length + remove.length > 0 ? changeList(stored, add, remove) : undefined;
}

async function readText({ input }: Context, file: string, limit: Limit): Promise<string> {
  try {
    const tooLong = () => new Error(`it is larger than ${limit.max} bytes`);
    const text =
      file === '-'
        ? decodeText(await readAtMost(input, limit.max, tooLong), PEM)
        : readTextFile(file, limit, PEM);
    if (text.trim() === '') throw new Error('it is empty');
    return text.trim();
  } catch (error) {
    throw new CliError(
      `cannot read ${file === '-' ? 'standard input' : file}: ${errorMessage(error)}`,
    );
  }
}

function describe(config: ApiRouteConfig): string {
  const rows = {
    'Entry nodes': config.Constraints.join(', ') || 'all',
    'HTTP port': config.HTTPPort,
    'HTTPS port': config.HTTPSPort,
    ...(config.OverridePublishedPorts && { 'Published ports': 'overridden' }),
    'Trusted proxies': config.TrustedProxies.join(', '),
    'PROXY protocol': config.ProxyProtocol ? 'on' : 'off',
    'Max header size': binarySize(headerBytesOf(config.MaxHeaderBytes)),
    'Keep-alive': `${keepAliveSecondsOf(config.KeepAliveSeconds, config.TrustedProxies)}s`,
    'ACME directory': config.ACMEDirectory,
    'ACME terms': config.ACMETermsAgreed ? 'agreed' : 'not agreed',
    'ACME email': config.ACMEEmail,
    'ACME CA': config.ACMECA
      ? plural(splitPemBundle(config.ACMECA).length, 'certificate')
      : 'default',
    'ACME profile': config.ACMEProfile || 'default',
    'ACME EAB key ID': config.ACMEEABKeyID,
  };
  return Object.entries(rows)
    .map(([label, value]) => `${`${label}:`.padEnd(18)}${value || 'none'}`)
    .join('\n');
}
