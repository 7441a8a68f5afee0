import { isIP } from 'node:net';
import { DEFAULT_USER_PORT } from '../../common/api/access/users.ts';
import { invalid } from '../../common/base/errors.ts';
import { checkLimit } from '../../common/limits/limit.ts';
import { USER_LIMITS } from '../../common/limits/users.ts';
import { isDnsName } from '../../common/net/certificate-names.ts';
import { type HostPort, splitHostPort } from '../machine/addresses.ts';
import { DaemonOption, LIST_SEPARATOR } from './daemon-option.ts';

export interface UserApiOptions {
  /** host:port; without it, the cluster's setting applies. */
  readonly userApiAddr?: string;
  readonly userApiSan: readonly string[];
}

export const userApiOptions: readonly DaemonOption[] = [
  new DaemonOption(
    '--user-api-addr <host:port>',
    'while this node is a manager, serve the API to users on this TLS address, whatever swarmctl user config sets',
    { check: (value) => void userApiAddress(value), example: `0.0.0.0:${DEFAULT_USER_PORT}` },
  ),
  new DaemonOption(
    '--user-api-san <name>',
    'additional DNS name or IP address in that certificate; new Docker contexts connect to the first',
    { isList: true, separator: LIST_SEPARATOR, check: checkSan, example: '[swarm.example.com]' },
  ),
];

/** An empty host, as in `:2378`, is every address. */
export function userApiAddress(text: string): HostPort {
  const address = splitHostPort(text, DEFAULT_USER_PORT);
  if (address && (address.host ? isHost(address.host) : text.includes(':'))) return address;
  throw invalid(
    `invalid address ${text}: expected host:port`,
    `Use, for example, --user-api-addr 0.0.0.0:${DEFAULT_USER_PORT}.`,
  );
}

function checkSan(name: string, all: readonly string[]): void {
  checkLimit(USER_LIMITS.serverNames, 'user-api-san', all.length);
  checkName(name);
}

export function checkName(name: string): void {
  if (!isHost(name)) throw invalid(`${name} is neither a DNS name nor an IP address`);
}

function isHost(text: string): boolean {
  return isIP(text) !== 0 || isDnsName(text);
}
