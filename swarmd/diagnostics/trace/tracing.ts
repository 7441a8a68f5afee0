import { type Clock, sleep } from '../../../common/async/clock.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import type { Attempt, Candidate, Destination, TracerApi } from '../../../netdriver/index.ts';
import { notFound } from '../../api/http/errors.ts';
import type { ClusterCall } from '../../node-rpc/cluster-call.ts';
import type { ClusterNode } from '../../node-rpc/nodes.ts';
import { unreachabilityOf } from '../unreachable.ts';
import { isNotListening } from './delivery.ts';
import { inspect } from './endpoints.ts';
import type { Leg, NodeNamespace, Source, TraceFacts } from './facts.ts';
import { HOST } from './labels.ts';
import { namespacesOf, pathsOf } from './namespaces.ts';
import { callTracer } from './remote-tracer.ts';
import type { Target } from './target.ts';

/** Ample for a working path. The second probe waits longer. */
export const FIRST_TIMEOUT_MS = 1_500;
/** The kernel gives up neighbour resolution after three seconds. */
const SECOND_TIMEOUT_MS = 3_500;
/** Time for all nodes to start watching, including releases too old to confirm it. */
const PREPARATION_MS = 700;
/** How many backends are probed individually; a service may have thousands. */
const LEGS_MAX = 16;
const ENTRIES_MAX = 50;

/** The resolved destination of a trace. */
export interface TraceDestination {
  readonly target: Target;
  /** A client may use any of them. */
  readonly addresses: readonly string[];
  readonly meaning: readonly string[];
  /** The node that has the address. */
  readonly node?: ClusterNode | undefined;
  readonly suspicion?: TraceFacts['suspicion'];
  /** The entry nodes, which should all respond alike. */
  readonly entries?: readonly ClusterNode[];
  /** The result of probing `entries`. */
  readonly tried?: TraceFacts['entries'];
}

type Tried = Pick<TraceFacts, 'first' | 'legs'>;

/** The route to a destination, with its backends. */
export interface TraceRoute {
  readonly destination: Destination;
  readonly entry?: TraceFacts['entry'];
  /** The namespace from which the backends are probed. */
  readonly start: NodeNamespace;
  readonly parts: readonly Omit<Leg, 'outcome'>[];
  /** Packets were just lost on this route, so watch it even if the first probes succeed. */
  readonly isSuspect?: boolean;
}

/** The probes to send. */
interface Plan extends Pick<TraceRoute, 'parts' | 'start'> {
  readonly from: NodeNamespace;
  readonly target: Target;
  readonly address: string;
  /** The overlay's MTU, if the backends are on one. */
  readonly mtu: number | false | undefined;
}

/** Sends probes from a source to a destination, and collects what the nodes on the path observe. */
export class Tracing {
  readonly #call: ClusterCall;
  readonly #clock: Clock;

  constructor(components: { readonly call: ClusterCall; readonly clock: Clock }) {
    this.#call = components.call;
    this.#clock = components.clock;
  }

  ask<M extends keyof TracerApi>(node: ClusterNode, method: M, ...args: Parameters<TracerApi[M]>) {
    return callTracer({ call: this.#call, clock: this.#clock }, node, method, ...args);
  }

  /** Selects the first entry node that does not respond, if there is one. */
  async worstEntry(
    resolved: TraceDestination,
    from: (entry: ClusterNode) => Source,
    { minEntries = 2 } = {},
  ): Promise<TraceDestination> {
    const { entries = [], target } = resolved;
    const { port, protocol } = target;
    if (entries.length < minEntries) return resolved;
    const outcomes = await Promise.all(
      entries.slice(0, ENTRIES_MAX).map(async (node) => {
        const attempt = { address: node.ip, port, protocol, timeoutMs: FIRST_TIMEOUT_MS };
        const [outcome] = await this.#attempt(from(node), [attempt]);
        return { node, isOk: outcome?.kind === 'answered' };
      }),
    );
    const [answering, silent] = [true, false].map((isOk) =>
      outcomes.filter((one) => one.isOk === isOk).map(({ node }) => node),
    ) as [ClusterNode[], ClusterNode[]];
    // A UDP server need not reply. If it replies through one node, it should through all.
    if (protocol === 'udp' && answering.length === 0) return resolved;
    const node = silent[0] ?? resolved.node;
    const names = (some: readonly ClusterNode[]) => some.map(({ name }) => name);
    return {
      ...resolved,
      ...(node ? { node, addresses: [node.ip] } : {}),
      tried: { answering: names(answering), silent: names(silent) },
    };
  }

  async run(from: Source, resolved: TraceDestination): Promise<TraceFacts> {
    const { destination, entry } = await this.#leadsTo(from, resolved);
    const { candidates } = entry ?? destination;
    const open = candidates.filter(({ weight }) => weight > 0);
    const start = entry ? { nodeId: entry.nodeId, netns: entry.balancer ?? HOST } : from;
    const parts = await Promise.all(
      open.slice(0, LEGS_MAX).map(async (candidate) => {
        return { candidate, from: start, ...(await this.#stateOf(candidate)) };
      }),
    );
    const facts = await this.follow(from, resolved, { destination, entry, start, parts });
    const untried = open.length - parts.length;
    return { ...facts, untried, draining: candidates.length - open.length };
  }

  /** Traces a route whose backends are already known. */
  async follow(
    from: Source,
    resolved: TraceDestination,
    { destination, entry, isSuspect, parts, start }: TraceRoute,
  ): Promise<TraceFacts> {
    const { meaning, suspicion, target, tried: entries } = resolved;
    const { network } = entry ?? destination;
    const [address = ''] = resolved.addresses;
    const plan = { from, start, target, address, parts, mtu: network?.isOverlay && network.mtu };
    const tried = await this.#try(plan, FIRST_TIMEOUT_MS);
    const route = { address, destination, entry, from };
    const locations = namespacesOf({ ...route, legs: parts });
    const isDone = !isSuspect && isClear(target, tried);
    const hasLowMtu = tried.legs.some(({ outcome }) => (outcome.largest ?? 0) < (plan.mtu || 0));
    const seen = isDone
      ? { ...tried, events: [] }
      : await this.#watched(locations, () => this.#try(plan, SECOND_TIMEOUT_MS));
    return {
      ...{ target, meaning, suspicion, ...route, ...seen },
      exhaustions: isDone ? [] : await this.#exhaustions(locations),
      misroutes: isDone && !hasLowMtu ? [] : await this.#misroutes(pathsOf({ ...route, ...seen })),
      ...{ untried: 0, draining: 0 },
      past: await this.#pastDamage(locations),
      ...(entries ? { entries } : {}),
      nodes: this.nodes,
    };
  }

  get nodes(): TraceFacts['nodes'] {
    return this.#call.nodes.map(({ id, name }) => ({ id, name }));
  }

  /** Looks up the addresses on the source node, and the port on the entry node. */
  async #leadsTo(
    { containerId, nodeId }: Source,
    { addresses, node, target: { port, protocol } }: TraceDestination,
  ): Promise<{ destination: Destination; entry: TraceFacts['entry'] }> {
    const own = this.node(nodeId);
    const routes = await Promise.all(
      addresses
        .slice(0, LEGS_MAX)
        .map((address) => this.ask(own, 'destination', containerId, address, port)),
    );
    const candidates = routes.flatMap((route) => route.candidates);
    const at = { address: addresses[0] ?? '', port };
    const entry = node && port > 0 ? await this.#entryOf(node, protocol, at) : undefined;
    return { destination: { ...routes[0], candidates }, entry };
  }

  /** Published ports keep working while the daemon is down, but only the daemon knows their backends. */
  async #entryOf(
    node: ClusterNode,
    protocol: Target['protocol'],
    at: { readonly address: string; readonly port: number },
  ): Promise<NonNullable<TraceFacts['entry']>> {
    try {
      return { ...(await this.ask(node, 'entry', protocol, at)), nodeId: node.id };
    } catch (error) {
      const absence = await this.#unreachabilityOf(node);
      return { nodeId: node.id, candidates: [], silence: errorMessage(error), absence };
    }
  }

  /** Probes the address as a client would, and each backend in parallel. */
  async #try({ address, from, mtu, parts, start, target }: Plan, timeoutMs: number) {
    const { port, protocol } = target;
    const to = (one: string, its: number) => ({ address: one, port: its, protocol, timeoutMs });
    const [[first], outcomes] = await Promise.all([
      this.#attempt(from, [to(address, port)]),
      this.#attempt(
        start,
        parts.map(({ candidate }) => {
          return { ...to(candidate.address, candidate.port), ...(mtu ? { mtu } : {}) };
        }),
      ),
    ]);
    const legs = parts.flatMap((part, i): Leg[] => {
      const outcome = outcomes[i];
      return outcome ? [{ ...part, outcome }] : [];
    });
    return { ...(first ? { first } : {}), legs };
  }

  /** Repeats the probes with kernel packet tracing enabled on all nodes of the path. */
  async #watched(
    locations: readonly NodeNamespace[],
    attempt: () => Promise<Tried>,
  ): Promise<Tried & Pick<TraceFacts, 'events'>> {
    const watching = this.#eachNode(locations, (node, namespaces) => {
      const ms = PREPARATION_MS + SECOND_TIMEOUT_MS;
      return this.ask(node, 'watch', [...new Set([HOST, ...namespaces])], ms);
    });
    await sleep(this.#clock, PREPARATION_MS);
    // A busy node takes longer to start, and a datagram is sent only once.
    await this.#eachNode(locations, (node) => this.ask(node, 'watching').then(() => []));
    const [tried, events] = await Promise.all([attempt(), watching]);
    return { ...tried, events };
  }

  #exhaustions(locations: readonly NodeNamespace[]): Promise<TraceFacts['exhaustions']> {
    return this.#eachNode(locations, (node, namespaces) =>
      this.ask(node, 'shortages', [...new Set([HOST, ...namespaces])]),
    );
  }

  #misroutes(routes: ReturnType<typeof pathsOf>): Promise<TraceFacts['misroutes']> {
    return this.#eachNode(routes, (node) => {
      const own = routes.filter(({ nodeId }) => nodeId === node.id);
      return this.ask(
        node,
        'detours',
        own.map(({ nodeId: _, ...route }) => route),
      );
    });
  }

  #pastDamage(locations: readonly NodeNamespace[]): Promise<TraceFacts['past']> {
    return this.#eachNode(locations, (node) => this.ask(node, 'pastDamage'));
  }

  /** Tags each result with its node. Skips unreachable nodes, which `#stateOf` reports. */
  async #eachNode<T>(
    locations: readonly NodeNamespace[],
    ask: (node: ClusterNode, namespaces: readonly string[]) => Promise<readonly T[]>,
  ): Promise<(T & { nodeId: string })[]> {
    const answers = [...groupBy(locations, ({ nodeId }) => nodeId)].map(([nodeId, own]) => {
      const namespaces = own.map(({ netns }) => netns);
      return ask(this.node(nodeId), namespaces)
        .then((found) => found.map((one) => ({ ...one, nodeId })))
        .catch(() => []);
    });
    return (await Promise.all(answers)).flat();
  }

  async #attempt({ netns, nodeId }: NodeNamespace, attempts: readonly Attempt[]) {
    if (attempts.length === 0) return [];
    return this.ask(this.node(nodeId), 'attempt', netns, attempts);
  }

  async #stateOf(
    candidate: Candidate,
  ): Promise<Pick<Leg, 'absence' | 'failure' | 'isPaused' | 'isStale' | 'netState'>> {
    const { containerId, nodeId } = candidate;
    const node = this.node(nodeId);
    try {
      const netState = await this.ask(node, 'station', containerId);
      if (!netState) return { isStale: true };
      const { State } = await inspect(this.#call, node, containerId);
      return { netState, isPaused: State.Paused };
    } catch (error) {
      if ((error as { statusCode?: number }).statusCode === 404) return { isStale: true };
      return { failure: errorMessage(error), absence: await this.#unreachabilityOf(node) };
    }
  }

  #unreachabilityOf(node: ClusterNode) {
    return unreachabilityOf({ call: this.#call, clock: this.#clock }, node);
  }

  /** Throws SWM_NOT_FOUND. */
  node(id: string): ClusterNode {
    const node = this.#call.nodes.find((one) => one.id === id);
    if (!node) throw notFound(`node ${id} is no longer in the swarm`);
    return node;
  }
}

/** Whether packet tracing would add nothing: every backend responds, or is not listening. */
function isClear(target: Target, { first, legs }: Tried): boolean {
  const isKnown = (leg: Leg) =>
    (leg.outcome.kind === 'answered' && !leg.outcome.lost) ||
    (leg.outcome.kind === 'refused' &&
      leg.netState !== undefined &&
      isNotListening({ target }, leg));
  // If the client is refused but no backend refuses, its packets were redirected.
  const isRefused = first?.kind === 'refused' && legs.some((leg) => leg.outcome.kind === 'refused');
  const isDone = first?.kind === 'answered' || isRefused;
  return isDone && legs.every(isKnown);
}
