import { type Clock, sleep } from '../../../common/async/clock.ts';
import { errorMessage } from '../../../common/errors.ts';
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

/** What answers at all answers well within this; the second look is more patient. */
export const FIRST_TIMEOUT_MS = 1_500;
/** The kernel gives up the search for a neighbour after three seconds. */
const SECOND_MS = 3_500;
/** Until all nodes were asked to watch, and those have begun that are too old to say so. */
const PREPARATION_MS = 700;
/** Tasks that are tried one by one; a service may have thousands. */
const LEGS_MAX = 16;
const ENTRIES_MAX = 50;

/** Where a source sends to, and what led there. */
export interface TraceDestination {
  readonly target: Target;
  /** A client takes any of them. */
  readonly addresses: readonly string[];
  readonly meaning: readonly string[];
  /** The node that has the address. */
  readonly node?: ClusterNode | undefined;
  readonly suspicion?: TraceFacts['suspicion'];
  /** The nodes that should all answer alike. */
  readonly entries?: readonly ClusterNode[];
  /** What became of that. */
  readonly tried?: TraceFacts['entries'];
}

type Tried = Pick<TraceFacts, 'first' | 'legs'>;

/** Where packets lead. */
export interface TraceRoute {
  readonly destination: Destination;
  readonly entry?: TraceFacts['entry'];
  /** Where those who may get them are tried from. */
  readonly start: NodeNamespace;
  readonly parts: readonly Omit<Leg, 'outcome'>[];
  /** Packets got lost there just now: it is looked at closely, even if these get through. */
  readonly isSuspect?: boolean;
}

/** What is to be sent, and from where. */
interface Plan extends Pick<TraceRoute, 'parts' | 'start'> {
  readonly from: NodeNamespace;
  readonly target: Target;
  readonly address: string;
  /** Of the overlay that leads to them, if one does. */
  readonly mtu: number | false | undefined;
}

/** Sends packets from a source to a goal, and gathers what the nodes on the way know of them. */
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

  /** Of the nodes that a client may ask, the first that does not answer, if there is one. */
  async worstEntry(
    goal: TraceDestination,
    from: (entry: ClusterNode) => Source,
  ): Promise<TraceDestination> {
    const { entries = [], target } = goal;
    const { port, protocol } = target;
    if (entries.length < 2) return goal;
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
    // A server of UDP need not answer. If it does through one node, it would through all.
    if (protocol === 'udp' && answering.length === 0) return goal;
    const node = silent[0] ?? goal.node;
    const names = (some: readonly ClusterNode[]) => some.map(({ name }) => name);
    return {
      ...goal,
      ...(node ? { node, addresses: [node.ip] } : {}),
      tried: { answering: names(answering), silent: names(silent) },
    };
  }

  async run(from: Source, goal: TraceDestination): Promise<TraceFacts> {
    const { destination, entry } = await this.#leadsTo(from, goal);
    const { candidates } = entry ?? destination;
    const open = candidates.filter(({ weight }) => weight > 0);
    const start = entry ? { nodeId: entry.nodeId, netns: entry.balancer ?? HOST } : from;
    const parts = await Promise.all(
      open.slice(0, LEGS_MAX).map(async (candidate) => {
        return { candidate, from: start, ...(await this.#stateOf(candidate)) };
      }),
    );
    const facts = await this.follow(from, goal, { destination, entry, start, parts });
    const untried = open.length - parts.length;
    return { ...facts, untried, resting: candidates.length - open.length };
  }

  /** To those who are known to get what is sent to the goal. */
  async follow(
    from: Source,
    goal: TraceDestination,
    { destination, entry, isSuspect, parts, start }: TraceRoute,
  ): Promise<TraceFacts> {
    const { meaning, suspicion, target, tried: entries } = goal;
    const { network } = entry ?? destination;
    const [address = ''] = goal.addresses;
    const plan = { from, start, target, address, parts, mtu: network?.isOverlay && network.mtu };
    const tried = await this.#try(plan, FIRST_TIMEOUT_MS);
    const way = { address, destination, entry, from };
    const spots = namespacesOf({ ...way, legs: parts });
    const isDone = !isSuspect && isClear(target, tried);
    const isNarrow = tried.legs.some(({ outcome }) => (outcome.largest ?? 0) < (plan.mtu || 0));
    const seen = isDone
      ? { ...tried, sightings: [] }
      : await this.#watched(spots, () => this.#try(plan, SECOND_MS));
    return {
      ...{ target, meaning, suspicion, ...way, ...seen },
      shortages: isDone ? [] : await this.#shortages(spots),
      detours: isDone && !isNarrow ? [] : await this.#detours(pathsOf({ ...way, ...seen })),
      ...{ untried: 0, resting: 0 },
      past: await this.#pastDamage(spots),
      ...(entries ? { entries } : {}),
      nodes: this.nodes,
    };
  }

  get nodes(): TraceFacts['nodes'] {
    return this.#call.nodes.map(({ id, name }) => ({ id, name }));
  }

  /** What the source's node makes of the addresses, and the node that has them of the port. */
  async #leadsTo(
    { containerId, nodeId }: Source,
    { addresses, node, target: { port, protocol } }: TraceDestination,
  ): Promise<{ destination: Destination; entry: TraceFacts['entry'] }> {
    const own = this.node(nodeId);
    const ways = await Promise.all(
      addresses
        .slice(0, LEGS_MAX)
        .map((address) => this.ask(own, 'destination', containerId, address, port)),
    );
    const candidates = ways.flatMap((way) => way.candidates);
    const at = { address: addresses[0] ?? '', port };
    const entry = node && port > 0 ? await this.#entryOf(node, protocol, at) : undefined;
    return { destination: { ...ways[0], candidates }, entry };
  }

  /** What is published goes on while the daemon is away, which alone knows where it leads. */
  async #entryOf(
    node: ClusterNode,
    protocol: Target['protocol'],
    at: { readonly address: string; readonly port: number },
  ): Promise<NonNullable<TraceFacts['entry']>> {
    try {
      return { ...(await this.ask(node, 'entry', protocol, at)), nodeId: node.id };
    } catch (error) {
      const absence = await this.#absenceOf(node);
      return { nodeId: node.id, candidates: [], silence: errorMessage(error), absence };
    }
  }

  /** As a client does, and beside it each of those who may get it. */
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

  /** The same again, while the kernels of all nodes on the way tell what they do with it. */
  async #watched(
    spots: readonly NodeNamespace[],
    attempt: () => Promise<Tried>,
  ): Promise<Tried & Pick<TraceFacts, 'sightings'>> {
    const watching = this.#eachNode(spots, async (node, namespaces) => {
      const ms = PREPARATION_MS + SECOND_MS;
      const seen = await this.ask(node, 'watch', [...new Set([HOST, ...namespaces])], ms);
      return seen.map((one) => ({ ...one, nodeId: node.id }));
    });
    await sleep(this.#clock, PREPARATION_MS);
    // A busy node takes longer, and a datagram is sent only once.
    await this.#eachNode(spots, (node) => this.ask(node, 'watching').then(() => []));
    const [tried, sightings] = await Promise.all([attempt(), watching]);
    return { ...tried, sightings };
  }

  #shortages(spots: readonly NodeNamespace[]): Promise<TraceFacts['shortages']> {
    return this.#eachNode(spots, async (node, namespaces) => {
      const full = await this.ask(node, 'shortages', [...new Set([HOST, ...namespaces])]);
      return full.map((one) => ({ ...one, nodeId: node.id }));
    });
  }

  #detours(ways: ReturnType<typeof pathsOf>): Promise<TraceFacts['detours']> {
    return this.#eachNode(ways, async (node) => {
      const own = ways.filter(({ nodeId }) => nodeId === node.id);
      const found = await this.ask(
        node,
        'detours',
        own.map(({ nodeId: _, ...way }) => way),
      );
      return found.map((one) => ({ ...one, nodeId: node.id }));
    });
  }

  #pastDamage(spots: readonly NodeNamespace[]): Promise<TraceFacts['past']> {
    return this.#eachNode(spots, async (node) => {
      const past = await this.ask(node, 'pastDamage');
      return past.map((one) => ({ ...one, nodeId: node.id }));
    });
  }

  /** Without the answers of nodes that are away, which is told by their stations. */
  async #eachNode<T>(
    spots: readonly NodeNamespace[],
    ask: (node: ClusterNode, namespaces: readonly string[]) => Promise<T[]>,
  ): Promise<T[]> {
    const ids = [...new Set(spots.map(({ nodeId }) => nodeId))];
    const answers = ids.map((id) => {
      const own = spots.filter(({ nodeId }) => nodeId === id);
      return ask(
        this.node(id),
        own.map(({ netns }) => netns),
      ).catch(() => []);
    });
    return (await Promise.all(answers)).flat();
  }

  async #attempt({ netns, nodeId }: NodeNamespace, attempts: readonly Attempt[]) {
    if (attempts.length === 0) return [];
    return this.ask(this.node(nodeId), 'attempt', netns, attempts);
  }

  async #stateOf(
    candidate: Candidate,
  ): Promise<Pick<Leg, 'absence' | 'failure' | 'isPaused' | 'station'>> {
    const { containerId, nodeId } = candidate;
    const node = this.node(nodeId);
    try {
      const [station, { State }] = await Promise.all([
        this.ask(node, 'station', containerId),
        inspect(this.#call, node, containerId),
      ]);
      return { station, isPaused: State.Paused };
    } catch (error) {
      return { failure: errorMessage(error), absence: await this.#absenceOf(node) };
    }
  }

  #absenceOf(node: ClusterNode) {
    return unreachabilityOf({ call: this.#call, clock: this.#clock }, node);
  }

  /** Throws SWM_NOT_FOUND. */
  node(id: string): ClusterNode {
    const node = this.#call.nodes.find((one) => one.id === id);
    if (!node) throw notFound(`there is no node ${id} in the swarm any more`);
    return node;
  }
}

/** Nothing is to be found out by a closer look: all answer, or nobody listens. */
function isClear(target: Target, { first, legs }: Tried): boolean {
  const isKnown = (leg: Leg) =>
    (leg.outcome.kind === 'answered' && !leg.outcome.lost) ||
    (leg.outcome.kind === 'refused' &&
      leg.station !== undefined &&
      isNotListening({ target }, leg));
  // Who is refused, though no task refuses, was led elsewhere.
  const isRefused = first?.kind === 'refused' && legs.some((leg) => leg.outcome.kind === 'refused');
  const isDone = first?.kind === 'answered' || isRefused;
  return isDone && legs.every(isKnown);
}
