import { SwarmError } from '../../common/errors.ts';
import { parseIpPort } from '../../common/net/ip-port.ts';
import { isConntrackFull, type ReadTx } from '../../manager/index.ts';
import type { Node } from '../../proto/gen/swarm/objects.ts';
import { NodeSpec_Availability as Availability } from '../../proto/gen/swarm/specs.ts';
import { NodeState } from '../../proto/gen/swarm/types.ts';

/** A member of the swarm as the API of the cluster names and describes it. */
export interface ClusterNode {
  readonly id: string;
  /** Its hostname. Two nodes may have the same. */
  readonly name: string;
  readonly ip: string;
  /** Where it lets the other nodes in, 0 when it has not said so yet. */
  readonly gossipPort: number;
  /** Of a manager: where the nodes report to. */
  readonly managerPort?: number;
  readonly cpus: number;
  readonly memory: number;
  /** Those of its engine, and those that the managers gave it. */
  readonly labels: Readonly<Record<string, string>>;
  /** What the managers think of it. */
  readonly isUp: boolean;
  /** It takes no new connections, and makes none. */
  readonly isConntrackFull?: true;
  readonly availability: 'active' | 'pause' | 'drain';
  readonly system: { readonly os: string; readonly engineVersion: string };
}

/** A node gave no answer. The message calls it by its name. */
export class NodeUnreachableError extends SwarmError {
  readonly node: ClusterNode;

  constructor(node: ClusterNode, message = `node ${node.name} does not answer`) {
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

/** All nodes, by name. */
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

const compare = (a: string, b: string): number => a.localeCompare(b, 'en', { numeric: true });
