import { type Command, InvalidArgumentError } from 'commander';
import { splitOnce } from '../../../common/base/text.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { PROVISION_LIMITS } from '../../../common/limits/provision.ts';
import { parseIp, parseSubnet } from '../../../common/net/cidr.ts';
import { CliError, withHint } from '../../base/cli-error.ts';
import { parseDestination, type SshDestination } from '../../client/ssh/destination.ts';
import { collect, parseCount, parseDuration, splitCsv } from '../../options/parse.ts';
import type { Selectors } from './network/endpoints.ts';
import type { ProvisionOptions } from './provision.ts';
import { machineName } from './remote/machine.ts';

export const HOSTS_HELP = '[USER@]HOST[:PORT] or an alias of your ssh configuration';

export const NODE_HELP = 'SSH destination, hostname or ID of a node';

export interface PlanFlags {
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  /** In milliseconds. */
  readonly timeout?: number;
}

export interface ProvisionFlags extends Omit<ProvisionOptions, 'selectors'> {
  readonly advertiseAddr: readonly string[];
}

export function addAddressFlag(command: Command): Command {
  return command.option(
    '--advertise-addr <address>',
    'interface or subnet for traffic between nodes; for one machine, HOST=IP or HOST=INTERFACE',
    collect,
    [],
  );
}

export function addProvisionFlags(command: Command): Command {
  addAddressFlag(command).option(
    '--managers <n>',
    'odd number of managers in the whole cluster',
    parseManagers,
  );
  return addInstallFlags(command);
}

export function addInstallFlags(command: Command): Command {
  command.option('--release <dir|url>', 'location of the server packages of this version');
  return addPlanFlags(command);
}

export function addPlanFlags(command: Command): Command {
  return command
    .option('--dry-run', 'check the machines and show the plan, but change nothing')
    .option('-y, --yes', 'do not ask for confirmation');
}

/** `subject` completes "time for". The value is in milliseconds. */
export function addTimeoutFlag(command: Command, subject: string, defaultSeconds: number): Command {
  const help = `time for ${subject} (default: ${defaultSeconds}s)`;
  return command.option('--timeout <duration>', help, parseTimeoutMs);
}

function parseTimeoutMs(value: string): number {
  const ms = parseDuration(value) / 1e6;
  if (ms > 0) return ms;
  throw new InvalidArgumentError('use a positive duration, such as 5m');
}

function parseManagers(value: string): number {
  const count = parseCount(value);
  if (count % 2 === 1) return count;
  throw new InvalidArgumentError('use an odd number, such as 1, 3 or 5: a quorum is a majority');
}

export function parseDataPathPort(value: string): number {
  const port = parseCount(value);
  if (port >= 1024 && port <= 49151) return port;
  throw new InvalidArgumentError('use a port from 1024 to 49151');
}

export function parsePools(value: string): string[] {
  const pools = splitCsv(value);
  if (pools.every((pool) => parseSubnet(pool))) return pools;
  throw new InvalidArgumentError('use a subnet, such as 10.20.0.0/16');
}

export function parseHosts(hosts: readonly string[]): SshDestination[] {
  withHint(() => checkLimit(PROVISION_LIMITS.machines, 'hosts', hosts.length));
  const names = new Set<string>();
  return hosts.map((text) => {
    // ssh takes an IPv6 address without brackets.
    const destination = parseDestination(
      text.replace(/(?<=^|@)([\da-f]*:){2,}[\da-f.]*$/i, '[$&]'),
    );
    const name = machineName(destination);
    if (destination.socket) throw new CliError(`invalid host ${text}: use [USER@]HOST[:PORT]`);
    if (names.has(name)) throw new CliError(`${name} is listed twice`);
    names.add(name);
    return destination;
  });
}

/** A value for one machine overrides one for all. */
export function parseSelectors(
  values: readonly string[],
  destinations: readonly SshDestination[],
): Selectors {
  const [general, ...others] = values.filter((value) => !value.includes('='));
  if (others.length > 0 || (general && parseIp(general) && destinations.length > 1)) {
    throw new CliError('--advertise-addr: name one interface or subnet for all, or use HOST=IP');
  }
  const selectors = new Map(general ? destinations.map((d) => [machineName(d), general]) : []);
  for (const value of values.filter((each) => each.includes('='))) {
    const [host, selector] = splitOnce(value, '=');
    const [match, second] = destinations.filter((d) => [d.host, machineName(d)].includes(host));
    if (!match || second || !selector) {
      throw new CliError(`--advertise-addr ${value}: use HOST=IP, with one of the listed hosts`);
    }
    selectors.set(machineName(match), selector);
  }
  return selectors;
}
