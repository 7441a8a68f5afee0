import type { FastifyInstance } from 'fastify';
import { within } from '../../../common/async/deadline.ts';
import { errorMessage } from '../../../common/errors.ts';
import { clusterVersionWarnings } from '../../api/convert/version-warnings.ts';
import { badRequest } from '../../api/http/errors.ts';
import { Query } from '../../api/http/query.ts';
import { type ClusterRouteComponents, contentOf } from '../../node-rpc/call-route.ts';
import { ClusterCall } from '../../node-rpc/cluster-call.ts';
import { type ClusterNode, NodeUnreachableError } from '../../node-rpc/nodes.ts';
import { NETWORK_PATH } from '../../node-rpc/protocol.ts';
import { findingsOf, type NodeReport, type Problem } from '../problems.ts';
import { DestinationResolver } from '../trace/destinations.ts';
import { Tracing } from '../trace/tracing.ts';
import { unreachabilityOf } from '../unreachable.ts';
import { ipv6Problems, withCauses } from './causes.ts';
import { problemsOf } from './checks.ts';
import { overlayChecks, portChecks } from './service-checks.ts';

/** A node that searches for the largest packet to many others takes some seconds. */
const PATIENCE_MS = 15_000;
/** The kernel asks a second time after one second, and a third time after three. */
const CONNECT_MS = 3_500;
/** Nodes that each one connects to: all of them, in most swarms. */
const DOORS_MAX = 50;

interface Diagnosis {
  readonly network: string;
  readonly nodes: readonly NodeReport[];
  readonly troubles: readonly Problem[];
}

/** Has each node send packets to all others through an overlay, and to its services, and says what is wrong. */
export function networkDoctorRoutes(app: FastifyInstance, components: ClusterRouteComponents) {
  app.get(NETWORK_PATH, async (request): Promise<Diagnosis> => {
    const call = new ClusterCall(components, request);
    const name = new Query(request).string('network');
    const { Id: id, Ingress } = name ? await overlayCalled(call, name) : { Id: '', Ingress: true };
    const path = `${NETWORK_PATH}${id && `?network=${id}`}`;
    const { clock } = components;
    const tracing = new Tracing({ call, clock });
    const ask = async (node: ClusterNode): Promise<NodeReport> => {
      const late = () => new NodeUnreachableError(node);
      const question = { path, isSlow: true, isForDown: true };
      const limit = { ms: PATIENCE_MS, late };
      try {
        // Who is away is known at once.
        await call.ask(node, { path: '/version', isForDown: true });
        const [answer, closed] = await Promise.all([
          within(clock, limit, () => call.ask(node, question)),
          closedTo(tracing, node, call.nodes),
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
    // Services fail where nodes do not reach each other, which would only be told again.
    if (diagnosis.troubles.length > 0) return diagnosis;
    const parts = {
      call,
      tracing,
      goals: new DestinationResolver({ ...components, call, tracing }),
    };
    const checks = Ingress ? portChecks(parts) : overlayChecks(parts, id);
    return { ...diagnosis, troubles: await problemsOf(clock, checks) };
  });
}

/** What a node cannot connect to: the ports for gossip of all others, and those of the managers. */
async function closedTo(
  tracing: Tracing,
  node: ClusterNode,
  nodes: readonly ClusterNode[],
): Promise<NonNullable<NodeReport['closed']>> {
  // That is told as what it is, and not as a firewall at each port.
  if (node.isConntrackFull) return [];
  const others = nodes
    .filter(({ id, isConntrackFull, isUp }) => isUp && !isConntrackFull && id !== node.id)
    .slice(0, DOORS_MAX);
  const doors = others.flatMap(({ gossipPort, id: nodeId, ip: address, managerPort = 0 }) =>
    [gossipPort, managerPort].filter(Boolean).map((port) => ({ nodeId, address, port })),
  );
  const attempts = doors.map(({ address, port }) => {
    return { address, port, protocol: 'tcp', timeoutMs: CONNECT_MS } as const;
  });
  const outcomes = await tracing.ask(node, 'attempt', '', attempts);
  return doors
    .filter((_, index) => outcomes[index]?.kind !== 'answered')
    .map(({ nodeId, port }) => ({ nodeId, port }));
}

async function overlayCalled(call: ClusterCall, name: string) {
  const answer = await call.ask(call.own, { path: `/networks/${encodeURIComponent(name)}` });
  const { Driver, Id, Ingress } = contentOf<{ Driver: string; Id: string; Ingress: boolean }>(
    answer,
  );
  if (Driver === 'overlay') return { Id, Ingress };
  throw badRequest(`network ${name} is of the driver ${Driver}, and not between nodes`);
}
