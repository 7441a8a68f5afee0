// The managers' port for users: turning it on, and checking it from this computer.
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { connect } from 'node:tls';
import type {
  UserEndpoint,
  UserPortStatus,
  UserPortUpdate,
} from '../../../common/api/access/users.ts';
import { isLoopback } from '../../../common/net/loopback.ts';
import { parseDestination, type SshDestination } from '../../client/ssh/destination.ts';
import { directTarget } from '../../client/ssh/multiplex.ts';
import type { Context } from '../../output/context.ts';
import { readInventory } from '../provision/inventory.ts';

export const USER_API_PATH = '/user-api';
const CONNECT_TIMEOUT_MS = 5_000;
/** Managers open the port, or renew their certificate, just after the change is committed. */
const OPENING_TIMEOUT_MS = 10_000;
const RETRY_MS = 200;

export type Served = UserEndpoint & { readonly Cluster: UserPortStatus };

/** Applies `update`, together with the names by which this computer's ssh reaches the managers. */
export async function updatePort(
  context: Context,
  served: Served,
  update: UserPortUpdate,
): Promise<{ served: Served; isChanged: boolean }> {
  const NodeHosts = update.Enabled === false ? {} : await newNodeHosts(context, served.Cluster);
  const isChanged = [...Object.values(update), ...Object.values(NodeHosts)].some(
    (value) => value !== undefined,
  );
  if (!isChanged) return { served, isChanged };
  await context.api.post(USER_API_PATH, { body: { ...update, NodeHosts } });
  return { served: await context.api.get<Served>(USER_API_PATH), isChanged };
}

/** Where managers serve users, from the one that answered. */
export function hostsOf({ Managers }: UserPortStatus): string[] {
  return [...new Set(Managers.flatMap(({ Host }) => Host ?? []))];
}

/** Why this computer cannot use each host that it cannot, as a TLS handshake shows. */
export async function checkHosts(
  { CACertificate, Cluster }: Served,
  hosts: readonly string[],
  isOpening: boolean,
): Promise<Map<string, string>> {
  const deadline = performance.now() + (isOpening ? OPENING_TIMEOUT_MS : 0);

  const check = async (host: string) => {
    const isDown = Cluster.Managers.some(({ Host, IsDown }) => IsDown && Host === host);
    let problem = isDown ? 'the node is down' : await handshake(host, CACertificate);
    while (problem && !isDown && problem !== TIMED_OUT && performance.now() < deadline) {
      await delay(RETRY_MS);
      problem = await handshake(host, CACertificate);
    }
    return problem ? [[host, problem] as const] : [];
  };
  return new Map((await Promise.all(hosts.map(check))).flat());
}

/** Lists the problems, and their likely cause. */
export async function describeProblems(
  { api }: Context,
  problems: ReadonlyMap<string, string>,
): Promise<string> {
  const { Warnings } = await api.get<{ Warnings?: readonly string[] | null }>('/info');
  const own = (Warnings ?? []).filter((text) => text.startsWith('WARNING: user API'));
  const port = portOf([...problems.keys()][0] ?? '');
  const firewall = `A firewall is the likely cause: allow ${port}/tcp to the managers, on the machines and at their provider.`;
  const lines = [...problems].map(([host, problem]) => `  ${host}: ${problem}`);
  const causes = own.length > 0 ? own.map((text) => text.slice('WARNING: '.length)) : [firewall];
  return ['this computer cannot connect to the user port of:', ...lines, ...causes].join('\n');
}

const TIMED_OUT = 'no answer';

function handshake(url: string, ca: string): Promise<string | undefined> {
  const host = nameOf(url);
  const servername = isIP(host) ? {} : { servername: host };
  const socket = connect({ host, port: portOf(url), ca, ...servername });
  const timer = setTimeout(() => socket.destroy(new Error(TIMED_OUT)), CONNECT_TIMEOUT_MS);
  return new Promise<string | undefined>((resolve) => {
    socket.once('secureConnect', () => resolve(undefined));
    socket.on('error', ({ code, message }: NodeJS.ErrnoException) =>
      resolve(code === 'ECONNREFUSED' ? 'connection refused' : message || code),
    );
  }).finally(() => {
    clearTimeout(timer);
    socket.destroy();
  });
}

export function nameOf(url: string): string {
  return url.replace(/^tcp:\/\/\[?|\]?:\d+$/g, '');
}

function portOf(url: string): number {
  return Number(url.slice(url.lastIndexOf(':') + 1));
}

/** A node's own address may be private, while its SSH host is known to be reachable. */
async function newNodeHosts(
  context: Context,
  { ID, Managers }: UserPortStatus,
): Promise<Record<string, string>> {
  const inventory = new Map(await readInventory(context, ID));
  const [own] = Managers;
  const { host } = context.api;
  if (own && host.startsWith('ssh://')) inventory.set(own.NodeID, parseDestination(host));
  const hosts: Record<string, string> = {};
  for (const { NodeID, Host = '' } of Managers) {
    const destination = inventory.get(NodeID);
    const name = destination && (await publicName(destination));
    if (name && name !== nameOf(Host)) hosts[NodeID] = name;
  }
  return hosts;
}

/** Undefined behind a jump host or a forwarded port. */
async function publicName(destination: SshDestination): Promise<string | undefined> {
  const host = directTarget(destination)?.host;
  if (!host) return undefined;
  // A name without a domain may resolve only on this computer.
  const isLocalName = !isIP(host) && !host.includes('.');
  const name = isLocalName ? (await lookup(host).catch(() => undefined))?.address : host;
  return name && !isLoopback(name) && !name.includes('%') ? name.replace(/\.$/, '') : undefined;
}
