import type { FastifyInstance } from 'fastify';
import { SwarmError } from '../../../common/errors.ts';
import type { TracedProtocol } from '../../../netdriver/index.ts';
import { badRequest } from '../../api/http/errors.ts';
import { Query } from '../../api/http/query.ts';
import type { ClusterRouteComponents } from '../../node-rpc/call-route.ts';
import { ClusterCall } from '../../node-rpc/cluster-call.ts';
import { type ClusterNode, NodeUnreachableError } from '../../node-rpc/nodes.ts';
import { unreachabilityOf } from '../unreachable.ts';
import { DestinationResolver, type Found, OUTSIDE, sourceOn } from './destinations.ts';
import type { Source, TraceFacts, TraceVerdict } from './facts.ts';
import { parseTarget, type Target } from './target.ts';
import { type TraceDestination, Tracing } from './tracing.ts';
import { verdictOf } from './verdict.ts';

/** Of so many nodes, those that answer play the machine outside. */
const ASKERS_MAX = 5;

/** Follows packets from one end to the other, and says where they end and why. */
export function networkTraceRoutes(app: FastifyInstance, components: ClusterRouteComponents): void {
  app.get('/cluster/trace', async (request): Promise<TraceVerdict> => {
    const query = new Query(request);
    const protocol = query.string('protocol') || 'tcp';
    if (protocol !== 'tcp' && protocol !== 'udp') {
      throw badRequest(`packets of "${protocol}" cannot be followed, only those of tcp and udp`);
    }
    const family = query.string('family') === '6' ? 6 : 4;
    const target = parseTarget(query.string('to'), protocol satisfies TracedProtocol, family);
    const call = new ClusterCall(components, request);
    const tracing = new Tracing({ ...components, call });
    const goals = new DestinationResolver({ ...components, call, tracing });
    const text = query.string('from');
    try {
      return verdictOf(
        text === OUTSIDE
          ? await fromOutside(goals, tracing, target, call)
          : await fromInside(goals, tracing, target, text),
      );
    } catch (error) {
      if (!(error instanceof NodeUnreachableError)) throw error;
      // No verdict: packets may pass a node whose daemon is away.
      const { advice, what } = await unreachabilityOf({ ...components, call }, error.node);
      const message = `packets cannot be followed: ${error.message}. ${what}`;
      throw new SwarmError('SWM_UNAVAILABLE', message, { cause: error, hint: advice });
    }
  });
}

async function fromInside(
  goals: DestinationResolver,
  tracing: Tracing,
  target: Target,
  text: string,
): Promise<TraceFacts> {
  const source = await goals.source(text);
  if ('trouble' in source) return untried(tracing, target, source, source.from);
  const isHost = source.containerId === '' || source.netns === '';
  const goal = await (isHost
    ? goals.fromHost(source, target)
    : goals.fromContainer(source, target));
  if ('trouble' in goal) return untried(tracing, target, goal, source);
  return tracing.run(source, goal);
}

/** The next best to a machine outside is another node than the one that is asked. */
async function fromOutside(
  goals: DestinationResolver,
  tracing: Tracing,
  target: Target,
  call: ClusterCall,
): Promise<TraceFacts> {
  const goal = await goals.fromHost(undefined, target);
  if ('trouble' in goal) return untried(tracing, target, goal);
  // One that is ready may be the very node that lets nobody in.
  const up = call.nodes.filter(({ isUp }) => isUp).slice(0, ASKERS_MAX);
  const { answers } = await call.askAll({ path: '/version' }, up);
  const besides = (node: ClusterNode | undefined): Source => {
    const asker = answers.find((one) => one.node.id !== node?.id)?.node ?? call.own;
    return sourceOn(asker, `outside (asked from ${asker.name})`);
  };
  const entry = await tracing.worstEntry(goal, besides);
  return tracing.run(besides(entry.node), entry);
}

function untried(
  { nodes }: Tracing,
  target: Target,
  { trouble }: Extract<Found<TraceDestination>, { trouble: unknown }>,
  from: Source = { nodeId: '', netns: '', containerId: '', label: OUTSIDE },
): TraceFacts {
  const nothing = {
    legs: [],
    sightings: [],
    past: [],
    shortages: [],
    detours: [],
    meaning: [],
    untried: 0,
    resting: 0,
  };
  return { target, from, nodes, obstacle: trouble, ...nothing };
}
