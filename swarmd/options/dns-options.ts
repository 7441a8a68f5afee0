import { isIP } from 'node:net';
import { DaemonOption, LIST_SEPARATOR } from './daemon-option.ts';

export interface DnsOptions {
  readonly dns: readonly string[];
  readonly dnsSearch: readonly string[];
  readonly dnsOpt: readonly string[];
}

/** Named as in dockerd. */
export const dnsOptions: readonly DaemonOption[] = [
  new DaemonOption('--dns <address>', "default DNS server of containers (default: the host's)", {
    isList: true,
    separator: LIST_SEPARATOR,
    check: checkServer,
    example: '[10.0.0.53]',
  }),
  new DaemonOption(
    '--dns-search <domain>',
    'default DNS search domain of containers; "." for none (default: the host\'s)',
    { isList: true, separator: LIST_SEPARATOR, check: checkDomain, example: '[corp.example]' },
  ),
  new DaemonOption(
    '--dns-opt <option>',
    "default resolv.conf option of containers (default: the host's)",
    { isList: true, check: checkResolverOption, example: '["timeout:2"]' },
  ),
];

function checkServer(value: string): void {
  if (isIP(value) === 0) throw new Error('Expected an IPv4 or IPv6 address.');
}

function checkDomain(value: string): void {
  if (/^(\.|([\w-]{1,63}\.)*[\w-]{1,63}\.?)$/.test(value) && value.length <= 254) return;
  throw new Error('Expected a domain name, or "." for none.');
}

function checkResolverOption(value: string): void {
  if (!/^[\w-]+(:\w+)?$/.test(value)) throw new Error('Expected name or name:value, as ndots:2.');
}
