import type { FastifyInstance } from 'fastify';
import type { TraceVerdict } from '../../../common/api/health/diagnostics.ts';
import { invalid, SwarmError } from '../../../common/base/errors.ts';
import type { TracedProtocol } from '../../../netdriver/index.ts';
import { Query } from '../../api/http/query.ts';
import type { ClusterRouteComponents } from '../../node-rpc/call-route.ts';
import { ClusterCall } from '../../node-rpc/cluster-call.ts';
import { type ClusterNode, NodeUnreachableError } from '../../node-rpc/nodes.ts';
import { unreachabilityOf } from '../unreachable.ts';
import { DestinationResolver, type Found, OUTSIDE, sourceOn } from './destinations.ts';
import type { Source, TraceFacts } from './facts.ts';
import { parseTarget, type Target } from './target.ts';
import { type TraceDestination, Tracing } from './tracing.ts';
import { verdictOf } from './verdict.ts';

/** How many nodes are considered as stand-ins for an external client. */
const CLIENTS_MAX = 5;

/** Serves `network trace`: follows packets to a destination, and reports where and why they are lost. */
export function networkTraceRoutes(app: FastifyInstance, components: ClusterRouteComponents): void {
  app.get('/cluster/trace', async (request): Promise<TraceVerdict> => {
    const query = new Query(request);
    const protocol = query.string('protocol') || 'tcp';
    if (protocol !== 'tcp' && protocol !== 'udp') {
      throw invalid(`cannot trace protocol "${protocol}": use tcp or udp`);
    }
    const family = query.string('family') === '6' ? 6 : 4;
    const target = parseTarget(query.string('to'), protocol satisfies TracedProtocol, family);
    const call = new ClusterCall(components, request);
    const tracing = new Tracing({ ...components, call });
    const resolver = new DestinationResolver({ ...components, call, tracing });
    const text = query.string('from');
    try {
      return verdictOf(
        text === OUTSIDE
          ? await fromOutside(resolver, tracing, target, call)
          : await fromInside(resolver, tracing, target, text),
      );
    } catch (error) {
      if (!(error instanceof NodeUnreachableError)) throw error;
      // No verdict is possible: a node forwards packets even while its daemon is down.
      const { advice, what } = await unreachabilityOf({ ...components, call }, error.node);
      const message = `cannot trace: ${error.message}. ${what}`;
      throw new SwarmError('SWM_UNAVAILABLE', message, { cause: error, hint: advice });
    }
  });
}

async function fromInside(
  resolver: DestinationResolver,
  tracing: Tracing,
  target: Target,
  text: string,
): Promise<TraceFacts> {
  const source = await resolver.source(text);
  if ('problem' in source) return untried(tracing, target, source, source.from);
  const isHost = source.containerId === '' || source.netns === '';
  const resolved = await (isHost
    ? resolver.fromHost(source, target)
    : resolver.fromContainer(source, target));
  if ('problem' in resolved) return untried(tracing, target, resolved, source);
  return tracing.run(source, resolved);
}

/** Approximates an external client with a node other than the entry node. */
async function fromOutside(
  resolver: DestinationResolver,
  tracing: Tracing,
  target: Target,
  call: ClusterCall,
): Promise<TraceFacts> {
  const resolved = await resolver.fromHost(undefined, target);
  if ('problem' in resolved) return untried(tracing, target, resolved);
  // A node can be ready and still block all incoming connections.
  const up = call.nodes.filter(({ isUp }) => isUp).slice(0, CLIENTS_MAX);
  const { answers } = await call.askAll({ path: '/version' }, up);
  const besides = (node: ClusterNode | undefined): Source => {
    const client = answers.find((one) => one.node.id !== node?.id)?.node ?? call.own;
    return sourceOn(client, `outside (via ${client.name})`);
  };
  const entry = await tracing.worstEntry(resolved, besides);
  return tracing.run(besides(entry.node), entry);
}

function untried(
  { nodes }: Tracing,
  target: Target,
  { problem }: Extract<Found<TraceDestination>, { problem: unknown }>,
  from: Source = { nodeId: '', netns: '', containerId: '', label: OUTSIDE },
): TraceFacts {
  const nothing = {
    legs: [],
    events: [],
    past: [],
    exhaustions: [],
    misroutes: [],
    meaning: [],
    untried: 0,
    draining: 0,
  };
  return { target, from, nodes, obstacle: problem, ...nothing };
}
