import { within } from '../../common/async/deadline.ts';
import { type Pacing, TimeSlices } from '../../common/async/time-slices.ts';
import { append } from '../../common/base/group-by.ts';
import { bindTargetsOf, portText } from '../../common/edge/published-ports.ts';
import type { Listener } from '../../netdriver/index.ts';
import type { PortConfig } from '../../proto/gen/swarm/types.ts';
import type { PortsInUse } from '../api/index.ts';
import type { ClusterCall } from '../node-rpc/cluster-call.ts';
import { type ClusterNode, NodeUnreachableError } from '../node-rpc/nodes.ts';
import { callTracer } from './trace/remote-tracer.ts';

/** The query delays `service create`. Nodes beyond these limits report their conflicts later. */
const TIMEOUT_MS = 1_000;
const NODES_MAX = 50;
const PORTS_PER_NODE_MAX = 4;
const WILDCARDS = ['0.0.0.0', '::'];

interface Components extends Pacing {
  readonly call: ClusterCall;
}

/** Asks the nodes which of the ports, about to be published, a host process listens on. */
export async function findHostListeners(
  components: Components,
  ports: readonly PortConfig[],
): Promise<PortsInUse> {
  const wanted = new Map(ports.map((port) => [portText(port), port]));
  const nodes = components.call.nodes.filter(({ isUp }) => isUp).slice(0, NODES_MAX);
  const found = new Map<string, string[]>();
  const query = async (node: ClusterNode, ms: number) => {
    const limit = { ms, late: () => new NodeUnreachableError(node) };
    for (const key of await within(components.clock, limit, () =>
      heldOn(components, node, wanted),
    )) {
      append(found, key, node.name);
    }
  };
  const deadline = components.clock.monotonic() + TIMEOUT_MS;
  // Each query may dial its node, and those of concurrent requests would add up to one stall.
  const slices = new TimeSlices(components, 'api: find host listeners');
  const queries: Promise<void>[] = [];
  for (const node of nodes) {
    if (slices.isUsedUp) await slices.next();
    const remainingMs = deadline - components.clock.monotonic();
    if (remainingMs <= 0) break;
    queries.push(query(node, remainingMs).catch(() => undefined));
  }
  await Promise.all(queries);
  return found;
}

async function heldOn(
  components: Components,
  node: ClusterNode,
  wanted: ReadonlyMap<string, PortConfig>,
): Promise<string[]> {
  const { listeners = [] } = (await callTracer(components, node, 'station', '')) ?? {};
  const matches = new Map<string, Listener>();
  for (const listener of listeners) {
    const key = `${listener.port}/${listener.protocol}`;
    const port = wanted.get(key);
    if (port && conflicts(port, listener)) matches.set(key, listener);
  }
  const held = [...matches].slice(0, PORTS_PER_NODE_MAX).map(async ([key, { port, protocol }]) => {
    // swarmd's own socket for a port that it still publishes has no `program`.
    const at = { address: node.ip, port };
    const { program } = await callTracer(components, node, 'entry', protocol, at);
    return program ? [key] : [];
  });
  return (await Promise.all(held)).flat();
}

function conflicts(port: PortConfig, { address }: Listener): boolean {
  const targets = bindTargetsOf(port);
  return !targets || WILDCARDS.includes(address) || targets.includes(address);
}
