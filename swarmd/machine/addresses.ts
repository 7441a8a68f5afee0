import { isIP } from 'node:net';
import { invalid } from '../../common/base/errors.ts';
import { canonicalIpv6 } from '../../common/net/dual-stack.ts';
import { withoutBrackets } from '../../common/net/ip-port.ts';
import { isPort } from '../../common/net/port.ts';
import { isUnspecifiedAddress } from '../../common/net/unspecified-address.ts';

const DEFAULT_PORT = 2377;
export const DEFAULT_DATA_PATH_PORT = 4789;

/** One address of one interface of this machine. */
export interface InterfaceAddress {
  readonly ifname: string;
  readonly address: string;
  readonly family: 4 | 6;
  /** Not loopback, link-local or of a network that we made ourselves: those are only taken when named. */
  readonly usable: boolean;
  /** Of IPv6: soon there is another one in its place (RFC 8981), so that nobody is to be told of it. */
  readonly isTemporary?: boolean;
}

export type Family = 4 | 6;

export interface AddressRequest {
  readonly listenAddr: string;
  readonly advertiseAddr: string;
  readonly dataPathAddr: string;
}

export interface NodeAddresses {
  /** host:port the manager's gRPC server listens on. */
  readonly listenAddr: string;
  /** host:port the others reach it by. */
  readonly advertiseAddr: string;
  /** IP of the VXLAN tunnel. */
  readonly dataPathAddr: string;
}

const ADVERTISE =
  'advertise address must be a non-zero IP address or network interface (with optional port number)';
const LISTEN =
  'listen address must be an IP address or network interface (with optional port number)';
const DATA_PATH =
  'data path address must be a non-zero IP address or network interface (without a port number)';

/**
 * What `--listen-addr`, `--advertise-addr` and `--data-path-addr` mean on a machine with these
 * interfaces. Where an interface has addresses of both families, one of the `preferred` one is taken.
 * Throws SWM_INVALID_ARGUMENT, in Docker's words where it has some.
 */
export function resolveAddresses(
  request: AddressRequest,
  interfaces: readonly InterfaceAddress[],
  preferred: Family = 4,
): NodeAddresses {
  const own: OwnAddresses = { interfaces, preferred };
  const listen = resolveListen(request.listenAddr || `0.0.0.0:${DEFAULT_PORT}`, own);
  const advertise = resolveAdvertise(request.advertiseAddr, listen, own);
  const family = isIP(advertise.host) as Family;
  return {
    listenAddr: joinHostPort(listeningHost(listen.host, advertise.host), listen.port),
    advertiseAddr: joinHostPort(advertise.host, advertise.port),
    dataPathAddr: resolveDataPath(request.dataPathAddr, advertise.host, {
      interfaces,
      preferred: family,
    }),
  };
}

/** Clients send 0.0.0.0 for "everywhere"; a socket that is to hear IPv6 as well must have `::`. */
function listeningHost(host: string, advertised: string): string {
  if (isIP(host) === isIP(advertised) || host === '::') return host;
  if (host === '0.0.0.0') return '::';
  throw invalid(
    `the node would listen only on ${host} but advertise ${advertised}`,
    'use a --listen-addr of the same address family, or omit it',
  );
}

/** Splits "host:port", "[v6]:port" or "host"; undefined when the port is none. */
export function splitHostPort(text: string, defaultPort: number): HostPort | undefined {
  const bracketed = /^\[([^\]]+)\](?::(\d+))?$/.exec(text);
  const plain = isIP(text) === 6 ? [text, text, undefined] : /^([^:]*)(?::(\d+))?$/.exec(text);
  const match = bracketed ?? plain;
  if (!match) return undefined;
  const port = match[2] === undefined ? defaultPort : Number(match[2]);
  if (!isPort(port)) return undefined;
  return { host: canonicalHost(match[1] ?? ''), port };
}

/** Addresses are compared as texts, with those that the kernel has among others. */
function canonicalHost(host: string): string {
  if (isIP(host) !== 6 || host.includes('%')) return host;
  const [, mapped] = /^::ffff:([\d.]+)$/i.exec(host) ?? [];
  return mapped ?? canonicalIpv6(host);
}

export function joinHostPort(host: string, port: number): string {
  return isIP(host) === 6 ? `[${host}]:${port}` : `${host}:${port}`;
}

export interface TcpListener extends HostPort {
  readonly name: string;
}

export interface HostPort {
  readonly host: string;
  readonly port: number;
}

interface OwnAddresses {
  readonly interfaces: readonly InterfaceAddress[];
  readonly preferred: Family;
}

function resolveListen(text: string, own: OwnAddresses): HostPort {
  const parsed = splitHostPort(text, DEFAULT_PORT);
  if (!parsed) throw invalid(LISTEN);
  if (parsed.host === '') return { host: '0.0.0.0', port: parsed.port };
  if (isIP(parsed.host)) return parsed;
  return { host: addressOf(parsed.host, own, LISTEN), port: parsed.port };
}

function resolveAdvertise(text: string, listen: HostPort, own: OwnAddresses): HostPort {
  if (text === '') {
    const host = isUnspecifiedAddress(listen.host)
      ? theOnlyAddress(own)
      : requireRoutable(listen.host);
    return { host, port: listen.port };
  }
  const parsed = splitHostPort(text, listen.port);
  if (!parsed || parsed.host === '' || isUnspecifiedAddress(parsed.host)) throw invalid(ADVERTISE);
  if (isIP(parsed.host)) return { host: requireRoutable(parsed.host), port: parsed.port };
  return { host: addressOf(parsed.host, own, ADVERTISE), port: parsed.port };
}

function resolveDataPath(text: string, advertised: string, own: OwnAddresses): string {
  if (text === '') return advertised;
  const host = canonicalHost(withoutBrackets(text));
  if (isUnspecifiedAddress(host)) throw invalid(DATA_PATH);
  if (isIP(host)) return requireRoutable(host);
  if (host.includes(':')) throw invalid(DATA_PATH);
  return addressOf(host, own, DATA_PATH);
}

/** Throws for an address that leads somewhere else on each machine. */
function requireRoutable(host: string): string {
  if (!isLinkLocal(host)) return host;
  throw invalid(
    `${host} is a link-local address, which other nodes cannot reach without knowing the interface`,
    'use a global or unique local IPv6 address, or the name of an interface that has one',
  );
}

export function isLinkLocal(address: string): boolean {
  return /^fe[89ab][0-9a-f]:/i.test(address);
}

function addressOf(
  ifname: string,
  { interfaces, preferred }: OwnAddresses,
  notFound: string,
): string {
  const own = interfaces.filter((entry) => entry.ifname === ifname);
  if (own.length === 0) throw invalid(notFound);
  const candidates = own.filter((entry) => !isLinkLocal(entry.address) && !entry.isTemporary);
  const pool = ofOneFamily(candidates, preferred);
  if (pool.length === 0) throw invalid(`interface ${ifname} has no usable IPv4 or IPv6 address`);
  if (pool.length > 1) {
    const list = pool.map((entry) => entry.address).join(' and ');
    throw invalid(
      `interface ${ifname} has more than one address (${list})`,
      'specify one of the addresses',
    );
  }
  return (pool[0] as InterfaceAddress).address;
}

/** Those of the preferred family, or of the other one where there are none. */
function ofOneFamily(
  candidates: readonly InterfaceAddress[],
  preferred: Family,
): readonly InterfaceAddress[] {
  const pool = candidates.filter(({ family }) => family === preferred);
  return pool.length > 0 ? pool : candidates;
}

function theOnlyAddress({ interfaces, preferred }: OwnAddresses): string {
  const usable = interfaces.filter((entry) => entry.usable && !entry.isTemporary);
  const pool = ofOneFamily(usable, preferred);
  const [first, second] = pool;
  if (!first) throw invalid("could not find the system's IP address");
  if (!second) return first.address;
  const same = first.ifname === second.ifname;
  const where = same
    ? `on interface ${first.ifname} (${first.address} and ${second.address})`
    : `on different interfaces (${first.address} on ${first.ifname} and ${second.address} on ${second.ifname})`;
  throw invalid(
    `could not choose an IP address to advertise since this system has multiple addresses ${where}`,
  );
}

/** The address at which this machine itself can connect to a listener on `listenAddr`. */
export function dialable(listenAddr: string): string {
  const { host, port } = splitHostPort(listenAddr, DEFAULT_PORT) ?? {};
  if (host === undefined || port === undefined) return listenAddr;
  const loopback = { '': '127.0.0.1', '0.0.0.0': '127.0.0.1', '::': '::1' }[host];
  return joinHostPort(loopback ?? host, port);
}

/** `addr` without its port, and without the brackets of IPv6. */
export function hostOf(addr: string): string {
  return splitHostPort(addr, 0)?.host ?? addr;
}
