// Subnets cannot overlap, so a few wide ones would leave none for the networks of other stacks.

import { CLUSTER_LIMITS as LIMITS } from '../../../common/limits/cluster.ts';
import { formatSubnet, overlaps, parseSubnet, type Subnet } from '../../../common/net/cidr.ts';
import type { NetworkSpec } from '../../../proto/gen/swarm/specs.ts';
import { poolsOf } from '../../model/networks/address-pools.ts';
import type { Context } from './scope.ts';

/** Address ranges, counted in blocks with the prefix length `size`. */
interface AddressSpace {
  readonly pools: readonly Subnet[];
  readonly size: number;
}

/** Fixed subnets come from these, whatever the cluster's pools are. */
const PRIVATE_RANGES = ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', 'fd00::/8'].map(
  (text): AddressSpace => ({
    pools: [parseSubnet(text) as Subnet],
    size: text.includes(':') ? 48 : 24,
  }),
);

/** Each new network of a stack is counted with all its others. */
const parsedSubnets = new WeakMap<NetworkSpec, readonly Subnet[]>();

/** Limits the fixed subnets of a stack whose deployer creates the network `spec`. */
export function subnetViolations(spec: NetworkSpec, context: Context): string[] {
  const { tx, caller, name, stack } = context;
  if (!caller.Stacks || !stack || tx.find('network', { name }).length > 0) return [];
  const wanted = fixedSubnets(spec);
  if (wanted.length === 0) return [];
  const held = tx.find('network', { stack }).flatMap((one) => fixedSubnets(one.spec));
  const [cluster] = tx.all('cluster');
  const percent = LIMITS.fixedSubnetShare.max;
  for (const space of [poolsOf(cluster, 4), poolsOf(cluster, 6), ...PRIVATE_RANGES]) {
    const added = blocksTaken(space, wanted);
    const limit = Math.ceil((blocksTaken(space, space.pools) * percent) / 100);
    if (added === 0 || added + blocksTaken(space, held) <= limit) continue;
    const ranges = space.pools.map(formatSubnet).join(', ');
    return [
      `the fixed subnets of stack ${stack} would take over ${percent} % of ${ranges} (choose a smaller subnet, or none)`,
    ];
  }
  return [];
}

function fixedSubnets(spec: NetworkSpec | undefined): readonly Subnet[] {
  if (!spec?.ipam) return [];
  const subnets =
    parsedSubnets.get(spec) ?? spec.ipam.configs.flatMap(({ subnet }) => parseSubnet(subnet) ?? []);
  parsedSubnets.set(spec, subnets);
  return subnets;
}

/** A subnet smaller than a block counts as one, since the allocator cannot use the rest. */
function blocksTaken({ pools, size }: AddressSpace, subnets: readonly Subnet[]): number {
  let blocks = 0;
  for (const pool of pools) {
    for (const subnet of subnets.filter((one) => overlaps(pool, one)))
      blocks += 2 ** Math.max(0, size - Math.max(pool.prefix, subnet.prefix));
  }
  return blocks;
}
