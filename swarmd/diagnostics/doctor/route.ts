import type { FastifyInstance } from 'fastify';
import type { Problem } from '../../../common/api/health/diagnostics.ts';
import { within } from '../../../common/async/deadline.ts';
import { errorMessage, invalid } from '../../../common/base/errors.ts';
import { clusterVersionWarnings } from '../../api/convert/cluster/version-warnings.ts';
import { Query } from '../../api/http/query.ts';
import { type ClusterRouteComponents, contentOf } from '../../node-rpc/call-route.ts';
import { ClusterCall } from '../../node-rpc/cluster-call.ts';
import { type ClusterNode, NodeUnreachableError } from '../../node-rpc/nodes.ts';
import { NETWORK_PATH } from '../../node-rpc/protocol.ts';
import { findingsOf, type NodeReport } from '../problems.ts';
import { DestinationResolver } from '../trace/destinations.ts';
import { Tracing } from '../trace/tracing.ts';
import { unreachabilityOf } from '../unreachable.ts';
import { ipv6Problems, withCauses } from './causes.ts';
import { problemsOf } from './checks.ts';
import { overlayChecks, portChecks } from './service-checks.ts';

/** Path MTU discovery to many peers takes several seconds. */
const REPORT_TIMEOUT_MS = 15_000;
/** The kernel retransmits a SYN after one second, and again after three. */
const CONNECT_TIMEOUT_MS = 3_500;
/** How many peers each node connects to: all of them, in most swarms. */
const PEERS_MAX = 50;

interface Diagnosis {
  readonly network: string;
  readonly nodes: readonly NodeReport[];
  readonly troubles: readonly Problem[];
}

/** Serves `network doctor`: each node probes its peers and services over an overlay. */
export function networkDoctorRoutes(app: FastifyInstance, components: ClusterRouteComponents) {
  app.get(NETWORK_PATH, async (request): Promise<Diagnosis> => {
    const call = new ClusterCall(components, request);
    const name = new Query(request).string('network');
    const { Id: id, Ingress } = name
      ? await findOverlayNetwork(call, name)
      : { Id: '', Ingress: true };
    const path = `${NETWORK_PATH}${id && `?network=${id}`}`;
    const { clock } = components;
    const tracing = new Tracing({ call, clock });
    const ask = async (node: ClusterNode): Promise<NodeReport> => {
      const late = () => new NodeUnreachableError(node);
      const request = { path, isSlow: true, isForDown: true };
      const limit = { ms: REPORT_TIMEOUT_MS, late };
      try {
        // Fail fast if the node is unreachable.
        await call.ask(node, { path: '/version', isForDown: true });
        const [answer, closed] = await Promise.all([
          within(clock, limit, () => call.ask(node, request)),
          blockedPortsFrom(tracing, node, call.nodes),
        ]);
        const { time, ...report } = contentOf<{ time: number }>(answer);
        return {
          id: node.id,
          name: node.name,
          ip: node.ip,
          ...report,
          ...(closed.length > 0 ? { closed } : {}),
          ...(node.isUp ? {} : { isGivenUp: true }),
          aheadMs: time - clock.now(),
        };
      } catch (error) {
        const absence = await unreachabilityOf({ call, clock }, node);
        return { id: node.id, name: node.name, error: errorMessage(error), absence };
      }
    };
    const nodes = await Promise.all(call.nodes.map(ask));
    const troubles = await Promise.all([
      withCauses(tracing, findingsOf(nodes)),
      ipv6Problems(tracing, nodes),
    ]);
    const versions = call.manager
      .readLocal((tx) => clusterVersionWarnings(tx, call.own.id))
      .map((what) => ({ what, advice: '' }));
    const diagnosis = {
      network: name || 'ingress',
      nodes,
      troubles: [...versions, ...troubles.flat()],
    };
    // Service checks would only repeat the problems between nodes.
    if (diagnosis.troubles.length > 0) return diagnosis;
    const parts = {
      call,
      tracing,
      resolver: new DestinationResolver({ ...components, call, tracing }),
    };
    const checks = Ingress ? portChecks(parts) : overlayChecks(parts, id);
    return { ...diagnosis, troubles: await problemsOf(clock, checks) };
  });
}

/** The gossip and manager ports of other nodes that a node cannot connect to. */
async function blockedPortsFrom(
  tracing: Tracing,
  node: ClusterNode,
  nodes: readonly ClusterNode[],
): Promise<NonNullable<NodeReport['closed']>> {
  // A full conntrack table is reported as such, not as a firewall on every port.
  if (node.isConntrackFull) return [];
  const others = nodes
    .filter(({ id, isConntrackFull, isUp }) => isUp && !isConntrackFull && id !== node.id)
    .slice(0, PEERS_MAX);
  const ports = others.flatMap(({ gossipPort, id: nodeId, ip: address, managerPort = 0 }) =>
    [gossipPort, managerPort].filter(Boolean).map((port) => ({ nodeId, address, port })),
  );
  const attempts = ports.map(({ address, port }) => {
    return { address, port, protocol: 'tcp', timeoutMs: CONNECT_TIMEOUT_MS } as const;
  });
  const outcomes = await tracing.ask(node, 'attempt', '', attempts);
  return ports
    .filter((_, index) => outcomes[index]?.kind !== 'answered')
    .map(({ nodeId, port }) => ({ nodeId, port }));
}

async function findOverlayNetwork(call: ClusterCall, name: string) {
  const answer = await call.ask(call.own, { path: `/networks/${encodeURIComponent(name)}` });
  const { Driver, Id, Ingress } = contentOf<{ Driver: string; Id: string; Ingress: boolean }>(
    answer,
  );
  if (Driver === 'overlay') return { Id, Ingress };
  throw invalid(`network ${name} uses the ${Driver} driver: only overlay networks can be checked`);
}
