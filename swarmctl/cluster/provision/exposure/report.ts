import { groupBy } from '../../../../common/base/group-by.ts';
import { truncatedList } from '../../../../common/base/text.ts';
import { isPublicAddress } from '../../../../common/net/public-address.ts';
import { renderTable } from '../../../output/table.ts';
import { type Problem, warning } from '../plan/problem.ts';
import { ALL_ADDRESSES, ALL_IPV4_ADDRESSES, type OpenPort } from './open-ports.ts';
import { familyOf, type Outcome } from './targets.ts';

export interface CheckedPort extends OpenPort {
  /** The node's hostname. */
  readonly node: string;
  readonly isManager: boolean;
  /** By the address at which the client finds the port. */
  readonly outcomes: ReadonlyMap<string, Outcome>;
}

const HEADER = ['PORT', 'ADDRESS', 'NODES', 'SERVED BY', 'ACCEPTS', 'FROM HERE'];

/** Nodes that agree on a port share its row, so the table does not grow with the cluster. */
export function exposureTable(ports: readonly CheckedPort[]): string {
  const nodesOf = (some: readonly CheckedPort[]) => [...new Set(some.map(({ node }) => node))];
  const all = nodesOf(ports);
  const managers = nodesOf(ports.filter(({ isManager }) => isManager));
  const nodesText = (group: readonly CheckedPort[]) => {
    const nodes = nodesOf(group);
    if (nodes.length > 1 && nodes.length === all.length) return 'all';
    const areManagers = nodes.length === managers.length && group.every((each) => each.isManager);
    return nodes.length > 1 && areManagers ? 'managers' : truncatedList(nodes, 3);
  };
  const sorted = [...ports].sort((a, b) => a.port - b.port || a.protocol.localeCompare(b.protocol));
  const groups = groupBy(sorted, (each) => {
    const scope = wildcardText(each.ips) ?? each.ips.some(isPublicAddress);
    return [portText(each), scope, each.owner, each.access, outcomeText(each)].join('\n');
  });
  const rows = [...groups.values()].map((group) => {
    const first = group[0] as CheckedPort;
    const ips = [...new Set(group.flatMap((each) => each.ips))];
    const address = wildcardText(first.ips) ?? truncatedList(ips, 2);
    return [
      portText(first),
      address,
      nodesText(group),
      first.owner,
      first.access,
      outcomeText(first),
    ];
  });
  return renderTable(HEADER, rows);
}

function portText({ port, lastPort, protocol }: OpenPort): string {
  return `${port}${lastPort ? `-${lastPort}` : ''}/${protocol}`;
}

function wildcardText(ips: readonly string[]): string | undefined {
  if (ips.includes(ALL_ADDRESSES)) return 'all';
  return ips.length === 1 && ips[0] === ALL_IPV4_ADDRESSES ? 'all IPv4' : undefined;
}

function outcomeText({ outcomes }: CheckedPort): string {
  const [first = 'not tested', ...others] = new Set(outcomes.values());
  if (others.length === 0) return first === 'not tested' ? '-' : first;
  return [...outcomes].map(([ip, outcome]) => `${familyOf(ip)} ${outcome}`).join(', ');
}

/** Warns of a risky port on a public address, unless the client saw a firewall block it. */
export function exposureWarnings(ports: readonly CheckedPort[]): Problem[] {
  return ports.flatMap((port) => {
    const { risk, node, owner } = port;
    const outcomes = [...port.outcomes]
      .filter(([ip]) => isPublicAddress(ip))
      .map(([, each]) => each);
    const isOpen = outcomes.includes('open');
    if (!risk || !(isOpen || outcomes.includes('not tested'))) return [];
    const state = isOpen
      ? 'is open on a public address'
      : 'is open on a public address, unless a firewall blocks it';
    return [
      warning(node, `port ${portText(port)} (${owner}) ${state}`, `${risk.reason} ${risk.remedy}`),
    ];
  });
}
