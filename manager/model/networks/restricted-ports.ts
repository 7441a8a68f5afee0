import { groupBy } from '../../../common/base/group-by.ts';
import { allowListOf, hasAllowList } from '../../../common/edge/allow-lists.ts';
import { toGossipPort } from '../../../common/edge/published-ports.ts';
import type { RestrictedPorts } from '../../../proto/gen/swarm/gossip.ts';
import type { PortConfig } from '../../../proto/gen/swarm/types.ts';

/** The gossip representation of those ingress ports that have a list. */
export function toRestrictedPorts(ports: readonly PortConfig[]): RestrictedPorts[] {
  const groups = groupBy(ports.filter(hasAllowList), (port) => allowListOf(port).join());
  return [...groups.values()].map((group) => ({
    allow: [...allowListOf(group[0])],
    ports: group.map(toGossipPort),
  }));
}
