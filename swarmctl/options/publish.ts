import { isIP } from 'node:net';
import { InvalidArgumentError } from 'commander';
import { isDeviceName } from '../../common/docker/network-options.ts';
import { isUnspecifiedAddress } from '../../common/net/unspecified-address.ts';
import { parseFields } from './parse.ts';

export interface PortConfig {
  Name?: string;
  Protocol: string;
  TargetPort: number;
  PublishedPort?: number;
  PublishMode: string;
  /** Addresses and interfaces of nodes; without any, every one. */
  HostAddresses?: string[];
  /** Nodes send clients to their own tasks while they have healthy ones. */
  PreferLocal?: boolean;
  /** Tasks are told of each client by this version of the PROXY protocol. */
  ProxyProtocol?: number;
}

/**
 * `--publish` of services: [[ip:]published:]target[/proto], ranges, or target=…, with published=…,
 * protocol=…, name=…, mode=…, ip=…, iface=…, prefer=local, proxy-protocol=v2.
 */
export function parsePublish(text: string): PortConfig[] {
  return text.includes('=') ? parseLong(text) : parseShort(text);
}

/** What `--publish-rm` names. An absent field matches any value. */
export type PortRemoval = Omit<PortConfig, 'PublishMode'> & { readonly PublishMode?: string };

export function parsePortRemoval(text: string): PortRemoval[] {
  const hasMode = parseFields(text).some(([key]) => key === 'mode');
  return parsePublish(text).map(({ PublishMode, ...port }) =>
    hasMode ? { ...port, PublishMode } : port,
  );
}

function parseLong(text: string): PortConfig[] {
  let inside: string | undefined;
  let outside: string | undefined;
  const port: PortConfig = { Protocol: 'tcp', TargetPort: 0, PublishMode: 'ingress' };
  for (const [key, value] of parseFields(text)) {
    if (key === 'target') inside = value;
    else if (key === 'published') outside = value;
    else if (key === 'protocol') port.Protocol = protocol(value, text);
    else if (key === 'name') port.Name = value;
    else if (key === 'ip') addBindTarget(port, ip(value, text));
    else if (key === 'prefer' && value === 'local') port.PreferLocal = true;
    else if (key === 'proxy-protocol') port.ProxyProtocol = proxyProtocol(value, text);
    else if (key === 'iface') addBindTarget(port, device(value, text));
    else if (key === 'mode' && /^(ingress|host)$/.test(value)) port.PublishMode = value;
    else throw invalid(text, `invalid field "${key}=${value}"`);
  }
  if (inside === undefined) throw invalid(text, 'missing mandatory field "target"');
  return numbersOf(outside, inside, text).map((numbers) => ({ ...port, ...numbers }));
}

function parseShort(text: string): PortConfig[] {
  const match =
    /^(?:(?:([\d.]+|\[[\da-fA-F:]+\]):)?(\d+(?:-\d+)?)?:)?(\d+(?:-\d+)?)(?:\/(\w+))?$/.exec(text);
  if (!match) throw invalid(text, 'use [[IP:]PUBLISHED:]TARGET[/PROTOCOL]');
  const [, written, outside, inside = '', transport = 'tcp'] = match;
  const address = written?.replace(/^\[(.*)\]$/, '$1');
  return numbersOf(outside, inside, text).map((numbers) => ({
    Protocol: protocol(transport, text),
    ...numbers,
    PublishMode: 'ingress',
    ...(address && !isUnspecifiedAddress(address) ? { HostAddresses: [ip(address, text)] } : {}),
  }));
}

/** Of a port, or of each one of a range. */
function numbersOf(outside: string | undefined, inside: string, text: string) {
  const targets = range(inside, text);
  const published = outside === undefined ? undefined : range(outside, text);
  if (published && published.length !== targets.length) {
    throw invalid(text, 'the two ranges differ in length');
  }
  return targets.map((target, i) => ({
    TargetPort: target,
    ...(published ? { PublishedPort: published[i] as number } : {}),
  }));
}

function range(text: string, whole: string): number[] {
  const [from = '', to = from] = text.split(/-(.*)/);
  const first = portNumber(from, whole);
  const last = portNumber(to, whole);
  if (last < first) throw invalid(whole, `the range ${text} ends before it starts`);
  return Array.from({ length: last - first + 1 }, (_, i) => first + i);
}

function portNumber(text: string, whole: string): number {
  const port = Number(text);
  if (Number.isInteger(port) && port >= 1 && port <= 65535) return port;
  throw invalid(whole, `invalid containerPort: ${text}`);
}

function addBindTarget(port: PortConfig, bindTarget: string): void {
  port.HostAddresses = [...(port.HostAddresses ?? []), bindTarget];
}

function device(text: string, whole: string): string {
  if (isDeviceName(text)) return text;
  throw invalid(whole, `"${text}" is not a valid interface name`);
}

function ip(text: string, whole: string): string {
  if (isIP(text)) return text;
  throw invalid(whole, `"${text}" is not an IP address`);
}

function proxyProtocol(text: string, whole: string): number {
  if (text === 'v1' || text === 'v2') return Number(text.slice(1));
  throw invalid(whole, `proxy-protocol must be v1 or v2, not "${text}"`);
}

function protocol(text: string, whole: string): string {
  if (['tcp', 'udp', 'sctp'].includes(text.toLowerCase())) return text.toLowerCase();
  throw invalid(whole, `"${text}" is not tcp, udp or sctp`);
}

function invalid(text: string, why: string): InvalidArgumentError {
  return new InvalidArgumentError(`"${text}": ${why}.`);
}
