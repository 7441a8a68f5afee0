import {
  formatSubnet,
  overlaps,
  parseSubnet,
  type Subnet,
  subnetAt,
  subnetSize,
} from '../../../common/net/cidr.ts';
import type { Network } from '../../../proto/gen/swarm/objects.ts';
import { DEFAULT_POOL, poolsOf } from '../../model/networks/address-pools.ts';
import { isIngress } from '../../model/networks/networks.ts';
import type { ReadTx } from '../../store/types.ts';
import { nodeRoutes } from './conflicts.ts';
import { noFreeSubnet, poolOverlap } from './errors.ts';

const DEFAULT_INGRESS = parseSubnet('10.255.0.0/16') as Subnet;
/** Common in VPNs and clouds. Skipping it also gives the first application network 10.0.1.0/24, as in Docker. */
const DOCKER_INGRESS = parseSubnet('10.0.0.0/24') as Subnet;

/** A subnet that a network has, by whom it is named in a refusal. */
interface Taken {
  readonly subnet: Subnet;
  readonly network: Network;
}

/**
 * The first subnet of the cluster's pools that overlaps none of those in use, nor the `others`, nor a
 * route of a node. Where routes cover all pools, as that of a VPN to 10.0.0.0/8 does, the shortest
 * prefixes are the first that do not count.
 */
export function nextSubnet(tx: ReadTx, family: 4 | 6, others: readonly Subnet[] = []): Subnet {
  const { pools, size } = poolsOf([...tx.all('cluster')][0], family);
  const inUse = subnetsInUse(tx);
  const taken = [...inUse.map(({ subnet }) => subnet), ...others];
  if (hasDefaultPool(tx) && inUse.some(isDefaultIngress)) taken.push(DOCKER_INGRESS);
  const routes = [...nodeRoutes(tx).values()].map(({ subnet }) => subnet);
  const lengths = [...new Set(routes.map(({ prefix }) => prefix))].sort((a, b) => a - b);
  for (const shortest of [...lengths, Number.POSITIVE_INFINITY]) {
    const avoided = [...taken, ...routes.filter(({ prefix }) => prefix >= shortest)];
    for (const pool of pools) {
      const found = firstFree(pool, size, avoided);
      if (found) return found;
    }
  }
  throw noFreeSubnet(family, size, pools.map(formatSubnet));
}

/** 10.255.0.0/16, unless the user chose the pools, or a network or a node's route overlaps it. */
export function defaultIngressSubnet(tx: ReadTx): Subnet | undefined {
  const isFree = !occupied(tx).some((subnet) => overlaps(subnet, DEFAULT_INGRESS));
  return isFree && hasDefaultPool(tx) ? DEFAULT_INGRESS : undefined;
}

/** A subnet to add to the ingress network: up to a /16, and up to a quarter of a pool. */
export function nextIngressSubnet(tx: ReadTx): Subnet {
  const preferred = defaultIngressSubnet(tx);
  if (preferred) return preferred;
  const { pools, size } = poolsOf([...tx.all('cluster')][0], 4);
  const avoided = occupied(tx);
  for (let prefix = DEFAULT_INGRESS.prefix; prefix < size; prefix++) {
    for (const pool of pools) {
      const found = prefix >= pool.prefix + 2 && firstFree(pool, prefix, avoided);
      if (found) return found;
    }
  }
  return nextSubnet(tx, 4);
}

function occupied(tx: ReadTx): Subnet[] {
  return [...subnetsInUse(tx), ...nodeRoutes(tx).values()].map(({ subnet }) => subnet);
}

function hasDefaultPool(tx: ReadTx): boolean {
  const { pools } = poolsOf([...tx.all('cluster')][0], 4);
  return pools.every((pool) => formatSubnet(pool) === DEFAULT_POOL);
}

function isDefaultIngress({ network, subnet }: Taken): boolean {
  return isIngress(network) && overlaps(subnet, DEFAULT_INGRESS);
}

/** Throws unless `subnet` is free of every network in the store. */
export function refuseOverlap(tx: ReadTx, subnet: Subnet): void {
  const other = subnetsInUse(tx).find((taken) => overlaps(taken.subnet, subnet));
  if (other) throw poolOverlap(formatSubnet(subnet), formatSubnet(other.subnet), other.network);
}

/** A new network is compared with all others, once for each of its subnets. */
const parsedSubnets = new WeakMap<Network, readonly Taken[]>();

function subnetsInUse(tx: ReadTx): Taken[] {
  const taken: Taken[] = [];
  for (const network of tx.all('network')) {
    const own = parsedSubnets.get(network) ?? subnetsOf(network);
    parsedSubnets.set(network, own);
    for (const subnet of own) taken.push(subnet);
  }
  return taken;
}

function subnetsOf(network: Network): Taken[] {
  const subnets = (network.ipam?.configs ?? []).flatMap(({ subnet }) => parseSubnet(subnet) ?? []);
  return subnets.map((subnet) => ({ subnet, network }));
}

/** Goes through the pool in steps of one subnet, past each one in use at once. */
function firstFree(pool: Subnet, prefix: number, taken: readonly Subnet[]): Subnet | undefined {
  const inside = taken.filter((subnet) => overlaps(subnet, pool));
  inside.sort((a, b) => (a.first < b.first ? -1 : 1));
  const size = subnetSize(pool.family, prefix);
  let candidate = subnetAt({ family: pool.family, value: pool.first }, prefix);
  for (const subnet of inside) {
    if (!overlaps(subnet, candidate)) continue;
    const after = subnet.last - (subnet.last % size) + size;
    candidate = subnetAt({ family: pool.family, value: after }, prefix);
  }
  return candidate.last <= pool.last && candidate.first >= pool.first ? candidate : undefined;
}
