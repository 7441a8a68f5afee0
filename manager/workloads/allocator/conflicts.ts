import { append } from '../../../common/base/group-by.ts';
import { truncatedList } from '../../../common/base/text.ts';
import { overlaps, parseSubnet, type Subnet } from '../../../common/net/cidr.ts';
import type { Network, Node } from '../../../proto/gen/swarm/objects.ts';
import { networkName } from '../../model/networks/networks.ts';
import type { ReadTx } from '../../store/types.ts';

/** A prefix that hosts have a route to, and on which nodes. */
interface NodeRoute {
  readonly subnet: Subnet;
  readonly nodes: readonly Node[];
}

/**
 * One sentence for each subnet that a node has a route to as well: a container on the network does not reach
 * what is behind that route. It names the network, the subnet, the route and the node.
 */
export function routeConflicts(
  tx: ReadTx,
  networks: Iterable<Network> = tx.all('network'),
): string[] {
  const routes = [...nodeRoutes(tx)];
  return [...networks].flatMap((network) =>
    (network.ipam?.configs ?? []).flatMap((config) => {
      const subnet = parseSubnet(config.subnet);
      // The longest prefix is the one that somebody means.
      const [route] = routes
        .filter(([, other]) => subnet && overlaps(other.subnet, subnet))
        .sort(([, a], [, b]) => b.subnet.prefix - a.subnet.prefix);
      if (!route) return [];
      const [to, { nodes }] = route;
      return (
        `the subnet ${config.subnet} of network ${networkName(network)} overlaps the route to ${to} ` +
        `of ${namesOf(nodes)}: containers on the network cannot reach hosts on that route`
      );
    }),
  );
}

/** By the text of the prefix. */
export function nodeRoutes(tx: ReadTx): ReadonlyMap<string, NodeRoute> {
  const nodesOf = new Map<string, Node[]>();
  for (const node of tx.all('node')) {
    for (const route of node.description?.routes ?? []) {
      append(nodesOf, route, node);
    }
  }
  return new Map(
    [...nodesOf].flatMap(([text, nodes]) => {
      const subnet = parseSubnet(text);
      return subnet ? [[text, { subnet, nodes }] as const] : [];
    }),
  );
}

function namesOf(nodes: readonly Node[]): string {
  const names = nodes.map(({ id, description }) => description?.hostname || id).sort();
  return `node ${truncatedList(names, 1)}`;
}
