import { append } from '../../common/base/group-by.ts';
import { truncatedList } from '../../common/base/text.ts';
import { isIngressPort, portInUseWarning, portText } from '../../common/edge/published-ports.ts';
import type { ReadTx } from '../../manager/index.ts';
import type { Service } from '../../proto/gen/swarm/objects.ts';
import { NodeState } from '../../proto/gen/swarm/types.ts';

/** The names of nodes, by an ingress port (`8080/tcp`) that something else has bound there. */
export type PortsInUse = ReadonlyMap<string, readonly string[]>;

const NAMED_NODES_MAX = 5;
/** A worker's description is untrusted. */
const PORTS_PER_NODE_MAX = 32;
const PORT_KEY = /^\d{1,5}\/(tcp|udp|sctp)$/;

/** What the ready nodes have reported. */
export function reportedPortsInUse(tx: ReadTx, exceptNodeId = ''): PortsInUse {
  const found = new Map<string, string[]>();
  for (const { id, description, status } of tx.all('node')) {
    if (id === exceptNodeId || status?.state !== NodeState.READY) continue;
    for (const port of description?.portsInUse.slice(0, PORTS_PER_NODE_MAX) ?? []) {
      if (!PORT_KEY.test(port)) continue;
      append(found, port, description?.hostname || id);
    }
  }
  return found;
}

/** Narrows `inUse` to the ingress ports of a service. */
export function ofService(inUse: PortsInUse, { endpoint }: Service): PortsInUse {
  if (inUse.size === 0) return inUse;
  const own = new Set(endpoint?.ports.filter(isIngressPort).map(portText));
  return new Map([...inUse].filter(([port]) => own.has(port)));
}

export function portWarnings(inUse: PortsInUse): string[] {
  return [...inUse].map(([port, nodes]) => {
    const names = truncatedList(nodes.toSorted(), NAMED_NODES_MAX);
    return portInUseWarning(port, `${nodes.length > 1 ? 'nodes' : 'node'} ${names}`);
  });
}
