import { SwarmError } from '../../common/base/errors.ts';
import { parseIpPort } from '../../common/net/ip-port.ts';
import { isConntrackFull, type ReadTx } from '../../manager/index.ts';
import type { Node } from '../../proto/gen/swarm/objects.ts';
import { NodeSpec_Availability as Availability } from '../../proto/gen/swarm/specs.ts';
import { NodeState } from '../../proto/gen/swarm/types.ts';

/** A swarm node as the cluster API sees it. */
export interface ClusterNode {
  readonly id: string;
  /** The hostname, which need not be unique. */
  readonly name: string;
  readonly ip: string;
  /** 0 until the node has reported it. */
  readonly gossipPort: number;
  /** The port of a manager's gRPC server. */
  readonly managerPort?: number;
  readonly cpus: number;
  readonly memory: number;
  /** Engine labels and node labels. */
  readonly labels: Readonly<Record<string, string>>;
  /** Whether the managers consider the node ready. */
  readonly isUp: boolean;
  /** The node can neither accept nor open connections. */
  readonly isConntrackFull?: true;
  readonly availability: 'active' | 'pause' | 'drain';
  readonly system: { readonly os: string; readonly engineVersion: string };
}

/** A node did not respond. The message uses its name instead of its ID. */
export class NodeUnreachableError extends SwarmError {
  readonly node: ClusterNode;

  constructor(node: ClusterNode, message = `node ${node.name} is not responding`) {
    super('SWM_UNAVAILABLE', message.replaceAll(node.id, node.name));
    this.node = node;
  }
}

const AVAILABILITIES = {
  [Availability.ACTIVE]: 'active',
  [Availability.PAUSE]: 'pause',
  [Availability.DRAIN]: 'drain',
  [Availability.UNRECOGNIZED]: 'active',
} as const;

/** All nodes, sorted by name. */
export function clusterNodes(tx: ReadTx): ClusterNode[] {
  return [...tx.all('node')].map(clusterNode).sort((a, b) => compare(a.name, b.name));
}

function clusterNode({ id, spec, description, managerStatus, status }: Node): ClusterNode {
  const managerPort = parseIpPort(managerStatus?.addr ?? '')?.port;
  const { engine, hostname, platform, resources } = description ?? {};
  return {
    id,
    name: hostname || id,
    ip: status?.addr ?? '',
    gossipPort: parseIpPort(description?.gossipAddr ?? '')?.port ?? 0,
    ...(managerPort ? { managerPort } : {}),
    cpus: Math.round((resources?.nanoCpus ?? 0) / 1e9),
    memory: resources?.memoryBytes ?? 0,
    labels: { ...engine?.labels, ...spec?.annotations?.labels },
    isUp: status?.state === NodeState.READY,
    ...(isConntrackFull({ status }) ? { isConntrackFull: true } : {}),
    availability: AVAILABILITIES[spec?.availability ?? Availability.ACTIVE],
    system: { os: platform?.os ?? '', engineVersion: engine?.engineVersion ?? '' },
  };
}

let collator: Intl.Collator | undefined;

/** `localeCompare` with options would create a collator for each comparison. */
function compare(a: string, b: string): number {
  collator ??= new Intl.Collator('en', { numeric: true });
  return collator.compare(a, b);
}
