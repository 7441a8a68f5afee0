import { isDeepStrictEqual } from 'node:util';
import { invalid } from '../../../common/base/errors.ts';
import {
  contains,
  formatIp,
  formatSubnet,
  type Ip,
  parseIp,
  parseSubnet,
  type Subnet,
} from '../../../common/net/cidr.ts';
import { ordinalsOf, pairedIpv4Of, pairedIpv6Of } from '../../../common/net/dual-stack.ts';
import type { Network, Task } from '../../../proto/gen/swarm/objects.ts';
import type { IPAMConfig } from '../../../proto/gen/swarm/types.ts';
import { isEnlarged, networkName } from '../../model/networks/networks.ts';
import { describeTask } from '../../model/tasks/task-name.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { AddressesExhausted, addressTaken } from './errors.ts';
import { readPosition, writePosition } from './position.ts';
import { type NodeClaim, preempt, preemptible } from './preemption.ts';

/** A subnet of a network, IPv4 where it has any, with what of it may be handed out. */
export interface Pool {
  readonly config: IPAMConfig;
  readonly subnet: Subnet;
  /** CIDR: the subnet of the same endpoints in the other family. */
  readonly ipv6: string | undefined;
  /** First and last address that may be handed out. */
  readonly first: bigint;
  readonly last: bigint;
  /** In between, but never handed out: the gateway and what the user reserved. */
  readonly withheld: ReadonlySet<bigint>;
}

/** Each task asks for the pools, and they may have many auxiliary addresses to parse. */
const parsedPools = new WeakMap<readonly IPAMConfig[], readonly Pool[]>();

export function poolsOf(network: Network): readonly Pool[] {
  const configs = network.ipam?.configs ?? [];
  const pools = parsedPools.get(configs) ?? parsePools(configs);
  parsedPools.set(configs, pools);
  return pools;
}

function parsePools(configs: readonly IPAMConfig[]): Pool[] {
  const ipv6 = configs.filter(({ subnet }) => subnet.includes(':'));
  const ipv4 = configs.filter((config) => !ipv6.includes(config));
  if (ipv4.length === 0) return ipv6.flatMap((config) => poolOf(config) ?? []);
  return ipv4.flatMap((config, index) => poolOf(config, ipv6[index]) ?? []);
}

/**
 * The next address of the network, as CIDR, and the IPv6 address that belongs to it where the network has
 * both families. The order is serial, so that an address is reused as late as possible.
 * Whoever asks must write the object that holds the addresses in the same transaction, before the next
 * address is asked for: what is in use is read from the objects, there is no other book.
 * On a full network, it preempts a task.
 */
export function takeAddresses(tx: WriteTx, network: Network, node?: NodeClaim): string[] {
  const free = takeFree(tx, network, node);
  if (free) return free;
  const [victim] = preemptible(tx, taskHolders(tx, network), node);
  if (victim) preempt(tx, victim, network.id);
  const freed = victim && takeFree(tx, network, node);
  if (!freed) throw exhausted(network);
  return freed;
}

function takeFree(tx: WriteTx, network: Network, node?: NodeClaim): string[] | undefined {
  // The older subnets are nearly full, so they would reuse a freed address at once.
  const pools = isEnlarged(network) ? poolsOf(network).toReversed() : poolsOf(network);
  for (const pool of pools) {
    const value =
      node && isEnlarged(network) ? nextForNode(tx, network, pool) : nextFree(tx, network.id, pool);
    if (value === undefined) continue;
    const ip = formatIp({ family: pool.subnet.family, value });
    writePosition(tx, `${network.id}/${pool.config.subnet}`, ip);
    return withPairedIpv6(pool, ip);
  }
  return undefined;
}

/** Tasks use the low 16 bits of a node's ingress address as its conntrack zone, so these should be unique. */
function nextForNode(tx: ReadTx, network: Network, pool: Pool): bigint | undefined {
  for (const value of freeValues(tx, network.id, pool)) {
    const isShared = poolsOf(network).some(({ first }) => {
      const ip = formatIp({ family: 4, value: (first & ~0xffffn) | (value & 0xffffn) });
      return tx.find('node', { address: { networkId: network.id, ip } }).length > 0;
    });
    if (!isShared) return value;
  }
  return nextFree(tx, network.id, pool);
}

/** Throws what `takeAddresses` would for a network that has subnets, and takes nothing. */
export function requireFreeAddress(tx: ReadTx, network: Network): void {
  const pools = poolsOf(network);
  if (pools.length > 0 && !hasFreeAddress(tx, network)) throw exhausted(network);
}

export function exhausted(network: Network): AddressesExhausted {
  const pools = poolsOf(network);
  const subnets = pools.map(({ config }) => config.subnet);
  return new AddressesExhausted(network, pools[0]?.subnet.family ?? 4, subnets);
}

/** False when `takeAddresses` would fail. */
export function hasFreeAddress(tx: ReadTx, network: Network, node?: NodeClaim): boolean {
  return countAvailable(tx, network, 1, node) > 0;
}

/** The addresses that are free or preemptible, up to `max`. */
export function countAvailable(
  tx: ReadTx,
  network: Network,
  max: number,
  node?: NodeClaim,
): number {
  const free = poolsOf(network).map((pool) => freeValues(tx, network.id, pool));
  let count = 0;
  for (const source of [...free, preemptible(tx, taskHolders(tx, network), node)]) {
    for (const _ of source) if (++count === max) return max;
  }
  return count;
}

/** By address, because far more tasks may wait for a full network than it holds. */
function* taskHolders(tx: ReadTx, network: Network): Iterable<Task> {
  for (const { first, last, subnet } of poolsOf(network)) {
    for (let value = first; value <= last; value += 1n) {
      const ip = formatIp({ family: subnet.family, value });
      yield* tx.find('task', { address: { networkId: network.id, ip } });
    }
  }
}

/** What is held by who asked for this address, of whichever family: the IPv4 one where there is one. */
export function heldAddressOf(network: Network, requested: string): string | undefined {
  const asked = askedIp(requested);
  const held = asked && heldIp(poolsOf(network), asked);
  return held && formatIp(held);
}

/** The address that was asked for, of one family or, when they belong together, of both. */
export function takeRequested(
  tx: WriteTx,
  network: Network,
  requested: readonly string[],
  holderId: string,
): string[] {
  if (requested.length === 0) return takeAddresses(tx, network);
  const pools = poolsOf(network);
  const chosen = requested.map((address) => checkedRequest(tx, network, pools, address, holderId));
  const [first = []] = chosen;
  if (chosen.every((addresses) => isDeepStrictEqual(addresses, first))) return first;
  const ipv6 = first.find((address) => address.includes(':'));
  const [ipv4 = ''] = first;
  throw invalid(
    `the addresses ${requested.join(' and ')} are not a dual-stack pair: ${ipv4} is paired with ${ipv6}`,
  );
}

/** Who holds an address, in words; undefined when it is free. */
export function holderOf(tx: ReadTx, networkId: string, ip: string): string | undefined {
  const address = { networkId, ip };
  const [task] = tx.find('task', { address });
  if (task) return describeTask(tx, task);
  const [service] = tx.find('service', { address });
  if (service) return `service ${service.spec?.annotations?.name} (${service.id})`;
  const [node] = tx.find('node', { address });
  return node && `node ${node.description?.hostname || node.id}`;
}

/** CIDR. */
function withPairedIpv6({ config, ipv6, subnet }: Pool, ip: string): string[] {
  const own = `${ip}/${subnet.prefix}`;
  if (!ipv6) return [own];
  const paired = pairedIpv6Of(ip, { ipv4: config.subnet, ipv6 });
  return [own, `${paired}/${ipv6.split('/')[1]}`];
}

function nextFree(tx: ReadTx, networkId: string, pool: Pool): bigint | undefined {
  const [value] = freeValues(tx, networkId, pool);
  return value;
}

function* freeValues(tx: ReadTx, networkId: string, pool: Pool): Iterable<bigint> {
  const { first, last, withheld } = pool;
  const { family } = pool.subnet;
  const size = last - first + 1n;
  const position = readPosition(tx, `${networkId}/${pool.config.subnet}`);
  const start = position ? (parseIp(position)?.value ?? first) - first + 1n : 0n;
  for (let step = 0n; step < size; step += 1n) {
    const value = first + ((start + step) % size);
    if (withheld.has(value)) continue;
    if (!isHeld(tx, networkId, formatIp({ family, value }))) yield value;
  }
}

function isHeld(tx: ReadTx, networkId: string, ip: string): boolean {
  const address = { networkId, ip };
  return (
    tx.find('task', { address }).length > 0 ||
    tx.find('service', { address }).length > 0 ||
    tx.find('node', { address }).length > 0
  );
}

function checkedRequest(
  tx: ReadTx,
  network: Network,
  pools: readonly Pool[],
  requested: string,
  holderId: string,
): string[] {
  const asked = askedIp(requested);
  if (!asked) {
    throw invalid(`invalid address ${requested} for network ${networkName(network)}`);
  }
  const ip = heldIp(pools, asked);
  const text = formatIp(ip ?? asked);
  const pool = pools.find(({ subnet }) => ip && contains(subnet, ip));
  if (!ip) refuseUnpairedIpv6(pools, asked);
  if (!ip || !pool) {
    const subnets = pools
      .flatMap(({ config, ipv6 }) => [config.subnet, ipv6 ?? []].flat())
      .join(', ');
    throw invalid(
      `address ${text} is not in network ${networkName(network)}, whose subnets are ${subnets}`,
    );
  }
  const { first, last } = hosts(pool.subnet);
  if (ip.family === 6 && ip.value > last) {
    const most = formatIp({ family: 6, value: last });
    throw invalid(
      `address ${text} cannot be assigned: the assignable addresses of ${pool.config.subnet} end at ${most}`,
    );
  }
  if (ip.value < first || ip.value > last || pool.withheld.has(ip.value)) {
    throw addressTaken(text, network, 'the network itself');
  }
  const address = { networkId: network.id, ip: text };
  const [own] = [...tx.find('task', { address }), ...tx.find('service', { address })];
  const holder = holderOf(tx, network.id, text);
  if (holder && own?.id !== holderId) throw addressTaken(text, network, holder);
  return withPairedIpv6(pool, text);
}

/** Of an IPv6 subnet only so many addresses are given as its IPv4 subnet has. */
function refuseUnpairedIpv6(pools: readonly Pool[], asked: Ip): void {
  for (const { config, ipv6 = '', subnet } of pools) {
    const paired = parseSubnet(ipv6);
    if (!paired || !contains(paired, asked)) continue;
    const most = pairedIpv6Of(formatIp({ family: 4, value: hosts(subnet).last }), {
      ipv4: config.subnet,
      ipv6,
    });
    throw invalid(
      `address ${formatIp(asked)} cannot be assigned: each address of ${ipv6} is paired with one of ${config.subnet}, so the range ends at ${most}`,
    );
  }
}

function askedIp(requested: string): Ip | undefined {
  return parseIp(requested.split('/')[0] as string);
}

function heldIp(pools: readonly Pool[], asked: Ip): Ip | undefined {
  const isPlain = pools.some(({ subnet }) => subnet.family === asked.family);
  return isPlain ? asked : ipv4Of(pools, formatIp(asked));
}

function ipv4Of(pools: readonly Pool[], paired: string): Ip | undefined {
  for (const { config, ipv6 } of pools) {
    const ipv4 = ipv6 && pairedIpv4Of(paired, { ipv4: config.subnet, ipv6 });
    if (ipv4) return parseIp(ipv4);
  }
  return undefined;
}

function poolOf(config: IPAMConfig, ipv6?: IPAMConfig): Pool | undefined {
  const subnet = parseSubnet(config.subnet);
  if (!subnet) return undefined;
  const range = rangeOf(config, ipv6) ?? parseSubnet(config.range) ?? subnet;
  const usable = hosts(subnet);
  // What is withheld of the one family cannot be handed out in the other either.
  const withheldIpv6 = ipv6 ? withheldOf(ipv6) : [];
  const pair = { ipv4: config.subnet, ipv6: ipv6?.subnet ?? '' };
  const withheld = [
    ...withheldOf(config),
    ...withheldIpv6.flatMap((address) => pairedIpv4Of(address, pair) ?? []),
  ].flatMap((address) => parseIp(address)?.value ?? []);
  return {
    config,
    subnet,
    ipv6: ipv6?.subnet,
    first: clamp(range.first, usable),
    last: clamp(range.last, usable),
    withheld: new Set(withheld),
  };
}

/** The addresses that are in the ranges of both families; undefined when there are none. */
export function rangeOf(
  config: IPAMConfig,
  ipv6?: IPAMConfig,
): { first: bigint; last: bigint } | undefined {
  const subnet = parseSubnet(config.subnet);
  const own = parseSubnet(config.range) ?? subnet;
  const [paired, range] = [parseSubnet(ipv6?.subnet ?? ''), parseSubnet(ipv6?.range ?? '')];
  if (!subnet || !own || !paired || !range) return own;
  const shift = subnet.first - paired.first;
  const [first, last] = [range.first + shift, range.last + shift];
  if (first > own.last || last < own.first) return undefined;
  return { first: clamp(first, own), last: clamp(last, own) };
}

function withheldOf({ gateway, reserved }: IPAMConfig): string[] {
  return [gateway, ...Object.values(reserved)].filter((address) => parseIp(address));
}

/** Without the network's own address and the broadcast address; of IPv6 those that can be numbered. */
export function hosts(subnet: Subnet): { first: bigint; last: bigint } {
  const { family, first, last } = subnet;
  if (family === 4) return { first: first + 1n, last: last - 1n };
  const ordinals = parseSubnet(ordinalsOf(formatSubnet(subnet)))?.last ?? 0n;
  return { first: first + 1n, last: first + ordinals - 1n };
}

function clamp(value: bigint, { first, last }: { first: bigint; last: bigint }): bigint {
  if (value < first) return first;
  return value > last ? last : value;
}
