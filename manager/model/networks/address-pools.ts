import { createHash } from 'node:crypto';
import { parseSubnet, type Subnet, subnetAt } from '../../../common/net/cidr.ts';
import type { Cluster } from '../../../proto/gen/swarm/objects.ts';

export const DEFAULT_POOL = '10.0.0.0/8';
const DEFAULT_SIZE = 24;
const IPV6_SIZE = 64;

/** The ranges that automatic subnets come from, and the prefix length of those subnets. */
export function poolsOf(
  cluster: Cluster | undefined,
  family: 4 | 6,
): { pools: Subnet[]; size: number } {
  const configured = (cluster?.defaultAddressPool ?? [])
    .map(parseSubnet)
    .filter((pool): pool is Subnet => pool?.family === family);
  if (family === 6) {
    return { pools: configured.length ? configured : [localPool(cluster)], size: IPV6_SIZE };
  }
  const pools = configured.length ? configured : [parseSubnet(DEFAULT_POOL) as Subnet];
  return { pools, size: cluster?.subnetSize || DEFAULT_SIZE };
}

/** A unique local IPv6 prefix (RFC 4193) whose global id is drawn from the cluster's. */
function localPool(cluster: Cluster | undefined): Subnet {
  const digest = createHash('sha256')
    .update(cluster?.id ?? '')
    .digest('hex');
  const value = BigInt(`0xfd${digest.slice(0, 10)}`) << 80n;
  return subnetAt({ family: 6, value }, 48);
}
