// Warns of published ports that a write opens to the internet.

import { groupBy } from '../../../common/base/group-by.ts';
import { truncatedList } from '../../../common/base/text.ts';
import { hasAllowList } from '../../../common/edge/allow-lists.ts';
import {
  bindTargetsOf,
  isIngressPort,
  protocolName,
} from '../../../common/edge/published-ports.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import { parseIpPort } from '../../../common/net/ip-port.ts';
import { formatPortRange, mergeRanges } from '../../../common/net/port-ranges.ts';
import { isPublicAddress } from '../../../common/net/public-address.ts';
import { ALLOW_LABEL } from '../../../common/workloads/labels/allow-label.ts';
import type { Node } from '../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import type { InterfaceAddress, PortConfig } from '../../../proto/gen/swarm/types.ts';
import type { ReadTx } from '../../store/types.ts';
import { nodeName } from '../nodes/node-name.ts';
import { satisfies } from '../nodes/satisfies.ts';
import { nameOf, networksOf } from '../specs/specs.ts';
import { portIdentity } from './allow-lists.ts';
import { driverOf, findNetwork } from './networks.ts';

const RANGES_SHOWN = 8;

const REMEDIES = {
  service: `add allow=CIDR to its --publish option (docker CLI: the service label ${ALLOW_LABEL}=PORT=CIDR)`,
  stack: 'write it as { target: PORT, published: PORT, x-swarm: { allow: [CIDR] } }',
} as const;

interface PublicAddress extends InterfaceAddress {
  readonly node: Node;
}

type Specs = readonly (ServiceSpec | undefined)[];

/** Returns the function that gives the warning for a spec, if it opens a port that none of `before` had open. */
export function openedPortWarnings(
  tx: ReadTx,
  before: Specs,
  source: keyof typeof REMEDIES,
): (spec: ServiceSpec | undefined) => string[] {
  let addresses: readonly PublicAddress[] | undefined;
  let known: ReadonlySet<string> | undefined;
  const openPortsOf = (spec: ServiceSpec | undefined) => {
    const ports = spec?.endpoint?.ports.filter((port) => !hasAllowList(port)) ?? [];
    // A task on the host network listens by itself, behind the host's firewall.
    if (!spec || ports.length === 0 || isOnHostNetwork(tx, spec)) return [];
    addresses ??= [...tx.all('node')].flatMap(publicAddressesOf);
    const constraints = spec.task?.placement?.constraints ?? [];
    const all = addresses;
    const withTasks = all.filter(({ node }) => satisfies(node, constraints));
    return ports.flatMap((port) => {
      const where = exposureOf(tx, port, isIngressPort(port) ? all : withTasks);
      return where ? [{ port, where }] : [];
    });
  };
  return (spec) => {
    const open = openPortsOf(spec);
    if (open.length === 0) return [];
    known ??= new Set(before.flatMap(openPortsOf).map(({ port }) => portIdentity(port)));
    const opened = open.filter(({ port }) => !known?.has(portIdentity(port)));
    if (!opened[0]) return [];
    const ports = portsText(opened.map(({ port }) => port));
    return [
      `service ${nameOf(spec)} opens port ${ports} to everyone on public addresses such as ${opened[0].where}, and ufw's rules do not cover published ports. To admit only some clients, ${REMEDIES[source]}. Services that share a network need no published port.`,
    ];
  };
}

/** As in `80/tcp, 30000-30999/udp`. A port without a fixed number goes by its target, as `*:80/tcp`. */
export function portsText(ports: readonly PortConfig[]): string {
  const kinds = groupBy(
    ports,
    (port) => `${port.publishedPort ? '' : '*:'}#/${protocolName(port)}`,
  );
  const texts = [...kinds].flatMap(([form, some]) => {
    const numbers = some.map(({ publishedPort, targetPort }) => publishedPort || targetPort);
    const ranges = mergeRanges(numbers.map((first) => ({ first, last: first })));
    return ranges.map((range) => form.replace('#', formatPortRange(range)));
  });
  return truncatedList(texts, RANGES_SHOWN);
}

/** A public address on which the port answers. */
function exposureOf(
  tx: ReadTx,
  port: PortConfig,
  addresses: readonly PublicAddress[],
): string | undefined {
  const targets = bindTargetsOf(port);
  const found = addresses.find(({ device }) => !targets || targets.includes(device));
  return found
    ? `${found.ip} (node ${nodeName(tx, found.node.id)})`
    : targets?.find(isPublicAddress);
}

/** An earlier release reports none, and a node behind NAT has none on an interface: both may advertise one. */
function publicAddressesOf(node: Node): PublicAddress[] {
  const { publicAddresses, gossipAddr = '' } = node.description ?? {};
  const reported = publicAddresses?.items.slice(0, CLUSTER_LIMITS.publicAddresses.max) ?? [];
  const advertised = { device: '', ip: parseIpPort(gossipAddr)?.ip ?? '' };
  return [...reported, advertised]
    .filter(({ ip }) => isPublicAddress(ip))
    .map((address) => ({ ...address, node }));
}

function isOnHostNetwork(tx: ReadTx, spec: ServiceSpec): boolean {
  return networksOf(spec).some(({ target }) => {
    const network = findNetwork(tx, target);
    return network ? driverOf(network) === 'host' : target === 'host';
  });
}
