// Compares a host's DNS records with the addresses of the nodes. Behind NAT or a load balancer the two
// differ by design, so an unknown address is a finding only with further evidence.
import type {
  Finding,
  FindingKind,
  ObjectRef,
  Severity,
} from '../../../../common/api/health/findings.ts';
import { contains, formatIp, parseIp, parseSubnet } from '../../../../common/net/cidr.ts';
import { hostOf } from '../../../../common/net/ip-port.ts';
import type { Node } from '../../../../proto/gen/swarm/objects.ts';
import { isDown } from '../../../model/nodes/nodes.ts';
import type { EntryStatus } from '../../../model/routes/entry-status.ts';
import { listOf, nodeRef } from '../describe.ts';
import type { Outcome } from './check.ts';

/** The addresses, of which there are none if the name has no record, or why the lookup failed. */
export type DnsAnswer = readonly string[] | { readonly error: string };

export interface DnsFacts {
  readonly object: ObjectRef;
  readonly nodes: readonly Node[];
  readonly entry: EntryStatus;
  /** The last ACME order for the host has failed. */
  readonly hasFailedOrder: boolean;
}

interface DnsRecord {
  readonly address: string;
  readonly node: Node | undefined;
}

export function dnsCheck(facts: DnsFacts, answer: DnsAnswer): Outcome {
  const { object, entry } = facts;
  if ('error' in answer) {
    const problem = `this manager cannot look up ${object.id}: ${answer.error}`;
    const advice = "Check the domain's name servers, and /etc/resolv.conf on the manager.";
    return {
      summary: 'the lookup failed',
      findings: [finding(facts, 'dns-lookup-failed', 'warning', problem, advice)],
    };
  }
  if (answer.length === 0) {
    const problem = `${object.id} has no A or AAAA record`;
    const advice = `Add a DNS record that points to ${destination(entry)}.`;
    return {
      summary: 'no record',
      findings: [finding(facts, 'dns-no-record', 'error', problem, advice)],
    };
  }
  // Nodes behind one NAT share an address, which then counts as that of a working entry node.
  const owners = new Map(
    [...facts.nodes, ...entry.serving].flatMap((node) =>
      addressesOf(node).map((address) => [address, node] as const),
    ),
  );
  const records = [...new Set(answer.map(canonical))].map((address) => ({
    address,
    node: owners.get(address),
  }));
  const findings = records.flatMap(
    (record) => wrongNode(facts, record) ?? staleRecord(facts, record, records) ?? [],
  );
  const summary = listOf(
    records,
    ({ address, node }) => `${address} (${node ? nodeRef(node).name : 'no known node'})`,
  );
  const isIndirect = findings.length === 0 && records.some(({ node }) => !node);
  return {
    summary: isIndirect ? `${summary}; expected with NAT or a load balancer` : summary,
    findings,
  };
}

function wrongNode(facts: DnsFacts, { address, node }: DnsRecord): Finding | undefined {
  const { object, entry } = facts;
  // Without any entry node, the record is not what needs to change.
  if (!node || entry.nodes.length === 0) return undefined;
  const isEntry = entry.nodes.some(({ id }) => id === node.id);
  if (isEntry && !isDown(node)) return undefined;
  const problem = `${object.id} points to ${address}, and node ${nodeRef(node).name} is ${isEntry ? 'down' : 'not an entry node'}`;
  const otherwise = isEntry
    ? 'start the node'
    : 'change the constraints that "swarmctl route config" shows';
  return finding(
    facts,
    'dns-wrong-node',
    'error',
    problem,
    `Point the record to ${destination(entry)}, or ${otherwise}.`,
  );
}

/** An unknown address is suspect beside records that point straight to nodes. */
function staleRecord(
  facts: DnsFacts,
  { address, node }: DnsRecord,
  records: readonly DnsRecord[],
): Finding | undefined {
  const { object, entry, hasFailedOrder } = facts;
  if (node || !records.some((other) => other.node)) return undefined;
  const isIpv6 = address.includes(':');
  if (!hasFailedOrder && (!isIpv6 || entry.nodes.some((one) => isOnSubnetOf(one, address))))
    return undefined;
  const problem = `the ${isIpv6 ? 'AAAA' : 'A'} record ${address} of ${object.id} may be stale: no node is known to have that address`;
  const advice = `Unless it leads to an entry node, remove or correct the record${isIpv6 ? ': browsers and CAs prefer IPv6' : ''}.`;
  return finding(facts, 'dns-stale-record', hasFailedOrder ? 'error' : 'warning', problem, advice);
}

function finding(
  { object }: DnsFacts,
  kind: FindingKind,
  severity: Severity,
  summary: string,
  advice: string,
): Finding {
  const isOutage = kind === 'dns-no-record' || kind === 'dns-wrong-node';
  return {
    kind,
    severity,
    object,
    ...(isOutage && { serving: false }),
    summary,
    details: [],
    advice,
  };
}

function destination({ serving }: EntryStatus): string {
  const addresses = listOf(
    serving.flatMap(({ status }) => status?.addr || []),
    String,
  );
  return `an entry node${addresses && ` (${addresses})`}, or to its public address or load balancer`;
}

function addressesOf({ status, description }: Node): string[] {
  const addresses = [
    status?.addr,
    description?.dataPathAddr,
    hostOf(description?.gossipAddr ?? ''),
  ];
  return addresses.flatMap((address) => (address ? canonical(address) : []));
}

/** A node reports its subnets, but only the addresses that the swarm uses. */
function isOnSubnetOf({ description }: Node, address: string): boolean {
  const ip = parseIp(address);
  const subnets = description?.routes.flatMap((route) => parseSubnet(route) ?? []) ?? [];
  return ip !== undefined && subnets.some((subnet) => contains(subnet, ip));
}

function canonical(address: string): string {
  const ip = parseIp(address);
  return ip ? formatIp(ip) : address;
}
