import { realpathSync } from 'node:fs';
import { basename, join } from 'node:path';
import { errorMessage, invalid } from '../../common/base/errors.ts';
import { isLoopback } from '../../common/net/loopback.ts';
import {
  readTlsFiles,
  type TlsFlags,
  type TlsIdentity,
  withTls,
} from '../../common/net/tls-files.ts';
import type { ListenAddress } from '../api/index.ts';
import { joinHostPort, splitHostPort } from '../machine/addresses.ts';
import type { PassedSocket } from '../supervision/supervision.ts';

const DEFAULT_TLS_PORT = 2376;
/** As it was between Docker's port and that of first Swarm. */
const CLUSTER_PORT_OFFSET = 1_000;
/** Docker's for metrics. */
const DEFAULT_METRICS_PORT = 9323;

/** The flags that say where the API is served, and to whom. */
export interface ApiFlags extends TlsFlags {
  readonly host: readonly string[];
  readonly runDir: string;
  readonly group?: string | undefined;
}

export interface ApiEnvironment {
  readonly passed: readonly PassedSocket[];
  /** The text of /etc/group. */
  readonly groups: string;
}

/** Its members may use the API, if there is such a group: as Docker's `docker`. */
const DEFAULT_GROUP = 'swarm';
const CLUSTER_SOCKET = 'cluster.sock';

/**
 * Where the API is served. Whoever reaches it is root on this machine: other machines need a client
 * certificate, and there is no flag for anything less. Without TLS there is loopback, which is for all
 * users of this machine. Throws SWM_INVALID_ARGUMENT, also for TLS flags that would do nothing.
 */
export function apiAddresses(
  flags: ApiFlags,
  { passed, groups }: ApiEnvironment = { passed: [], groups: '' },
): ListenAddress[] {
  const forApi = passed.filter(({ path }) => basename(path) !== CLUSTER_SOCKET);
  const hosts = flags.host.length > 0 ? flags.host : defaultHosts(flags.runDir, forApi);
  const tls = identityOf(flags, hosts);
  const gid = groupId(flags.group, groups);
  const addresses = hosts.flatMap((text): ListenAddress[] => {
    const parsed = parseHost(text);
    if (parsed.kind === 'tcp') return [tcpAddress(text, parsed, tls)];
    if (parsed.kind === 'unix') return [unixAddress(parsed.path, gid, forApi)];
    if (forApi.length > 0) return forApi.map((socket) => passedAddress(socket, gid));
    throw invalid(
      'systemd passed no socket for fd://',
      'Start swarmd through a socket unit, or listen on unix:///run/swarm/swarmd.sock.',
    );
  });
  // Several hosts may name one passed socket, through a link such as /var/run/docker.sock.
  return addresses.filter(
    (address) =>
      address.kind !== 'passed' || address === addresses.find((one) => usesFd(one, address.fd)),
  );
}

function usesFd(address: ListenAddress, fd: number): boolean {
  return address.kind === 'passed' && address.fd === fd;
}

/** An administrator's socket unit replaces the socket in `runDir`; the package's cannot know `runDir`. */
function defaultHosts(runDir: string, passed: readonly PassedSocket[]): string[] {
  const inRunDir = `unix://${join(runDir, 'swarmd.sock')}`;
  if (passed.length === 0) return [inRunDir];
  return passed.some(({ isPackaged }) => isPackaged) ? ['fd://', inRunDir] : ['fd://'];
}

/** Uses the passed socket if systemd already listens on `path`. */
function unixAddress(
  path: string,
  gid: number | undefined,
  passed: readonly PassedSocket[],
): ListenAddress {
  const socket = passed.find((one) => resolved(one.path) === resolved(path));
  return socket ? passedAddress(socket, gid) : { kind: 'unix', path, gid };
}

function passedAddress({ fd, isPackaged, path }: PassedSocket, gid = 0): ListenAddress {
  return { kind: 'passed', fd, ...(isPackaged ? { group: { path, gid } } : {}) };
}

function resolved(path: string): string {
  try {
    return realpathSync(path);
  } catch {
    return path;
  }
}

/** Where the engines of all nodes are served as one: to those who may use the API of this node. */
export function clusterAddresses(
  { group, runDir }: ApiFlags,
  api: readonly ListenAddress[],
  { passed, groups }: ApiEnvironment,
): ListenAddress[] {
  const path = join(runDir, CLUSTER_SOCKET);
  const remote = api.flatMap((address) =>
    address.kind === 'tcp' && address.tls
      ? [{ ...address, port: address.port + CLUSTER_PORT_OFFSET }]
      : [],
  );
  return [unixAddress(path, groupId(group, groups), passed), ...remote];
}

/** Every path by which the daemon's Unix sockets are configured or bound. */
export function socketPaths(
  { host }: ApiFlags,
  addresses: readonly ListenAddress[],
  passed: readonly PassedSocket[],
): string[] {
  const all = [...host.map(parseHost), ...addresses];
  const own = all.flatMap((address) => (address.kind === 'unix' ? [address.path] : []));
  return [...own, ...passed.map(({ path }) => path)];
}

/** Served to all users of this machine, instead of to those who may open a file. */
export function isPlainTcp(address: ListenAddress): boolean {
  return address.kind === 'tcp' && !address.tls;
}

/** Where /metrics is served. Throws SWM_INVALID_ARGUMENT. */
export function metricsAddress(text: string): ListenAddress {
  const address = splitHostPort(text, DEFAULT_METRICS_PORT);
  // Without a host, as in `:9323`, it is every address.
  if (address && (address.host || text.includes(':'))) return { kind: 'tcp', ...address };
  throw invalid(
    `invalid metrics address ${text}: expected host:port`,
    'Use, for example, --metrics-addr 127.0.0.1:9323.',
  );
}

function identityOf(flags: TlsFlags, hosts: readonly string[]): TlsIdentity | undefined {
  const remote = hosts.find((host) => host.startsWith('tcp://'));
  const command = `swarmd -H ${remote ?? `tcp://0.0.0.0:${DEFAULT_TLS_PORT}`}`;
  let tls: TlsIdentity | undefined;
  try {
    tls = readTlsFiles(flags, command);
  } catch (error) {
    throw invalid(errorMessage(error));
  }
  if (!tls || remote) return tls;
  const line = withTls(command, flags);
  throw invalid('the --tls flags require a tcp:// address in -H', `Use ${line}`);
}

type Host =
  | { readonly kind: 'unix'; readonly path: string }
  | { readonly kind: 'tcp'; readonly host: string; readonly port: number }
  | { readonly kind: 'passed' };

/** Throws SWM_INVALID_ARGUMENT for an address that the API cannot listen on. */
export function parseHost(text: string): Host {
  if (text === 'fd://') return { kind: 'passed' };
  const [, path] = /^unix:\/\/(\/.+)$/.exec(text) ?? [];
  if (path) return { kind: 'unix', path };
  const tcp = /^tcp:\/\/(.*)$/.exec(text);
  const parsed = tcp && splitHostPort(tcp[1] ?? '', DEFAULT_TLS_PORT);
  if (parsed) return { kind: 'tcp', ...parsed };
  throw invalid(`cannot listen on ${text}: use unix:///path, tcp://host:port or fd://`);
}

function tcpAddress(
  text: string,
  { host: named, port }: { readonly host: string; readonly port: number },
  tls: TlsIdentity | undefined,
): ListenAddress {
  // A name server must not decide whether that is this machine.
  const host = named.toLowerCase() === 'localhost' ? '127.0.0.1' : named;
  if (tls) return { kind: 'tcp', host, port, tls };
  if (isLoopback(host)) return { kind: 'tcp', host, port };
  throw invalid(
    `${text} without client certificates would let anyone on the network control this machine`,
    `Use ${withTls(`swarmd -H ${text}`)}, or listen on tcp://${joinHostPort('127.0.0.1', port)}.`,
  );
}

/** By name or number; undefined where nobody named a group and there is no default one. */
function groupId(group: string | undefined, groups: string): number | undefined {
  const wanted = group ?? DEFAULT_GROUP;
  const entries = groups.split('\n').map((line) => line.split(':'));
  const id = entries.find(([name]) => name === wanted)?.[2] ?? wanted;
  if (/^\d+$/.test(id)) return Number(id);
  if (group === undefined) return undefined;
  throw invalid(`group ${group} does not exist`, `Create it with "groupadd --system ${group}".`);
}
