import type { Candidate, TraceEvent } from '../../../netdriver/index.ts';
import type { NodeNamespace } from './facts.ts';
import { HOST, isSame } from './labels.ts';

/** A point at which a packet or its reply is expected. */
export interface Checkpoint extends NodeNamespace {
  readonly at: TraceEvent['at'];
  readonly isReply: boolean;
  /** Set if the packet is encapsulated between these node addresses. */
  readonly wire?: Wire;
}

type Wire = NonNullable<Candidate['wire']>;
type Direction = Pick<Checkpoint, 'isReply' | 'wire'>;

/** The last checkpoint that saw a packet, and the first that did not. */
export interface Gap {
  /** Undefined if the packet was never sent. */
  readonly last: Checkpoint | undefined;
  readonly next: Checkpoint;
}

type NodeEvent = TraceEvent & { readonly nodeId: string };

const out = ({ netns, nodeId }: NodeNamespace, direction: Direction): Checkpoint[] =>
  (['sent', 'left'] as const).map((at) => ({ netns, nodeId, at, ...direction }));
const into = ({ netns, nodeId }: NodeNamespace, direction: Direction): Checkpoint[] =>
  (['arrived', 'delivered'] as const).map((at) => ({ netns, nodeId, at, ...direction }));
const across = ({ netns, nodeId }: NodeNamespace, direction: Direction): Checkpoint[] =>
  (['entered', 'bridged'] as const).map((at) => ({ netns, nodeId, at, ...direction }));
const through = ({ netns, nodeId }: NodeNamespace): Checkpoint[] =>
  (['arrived', 'forwarded'] as const).map((at) => ({ netns, nodeId, at, isReply: false }));

/** The round trip between two namespaces. `overlay` is the namespace of the network's bridge on each node. */
export function pathBetween(
  from: NodeNamespace,
  to: NodeNamespace,
  { overlay, wire }: { readonly overlay?: string | undefined; readonly wire?: Wire | undefined },
): Checkpoint[] {
  const bridge = ({ nodeId }: NodeNamespace, isReply: boolean) =>
    overlay ? across({ nodeId, netns: overlay }, { isReply }) : [];
  const direction = (
    a: NodeNamespace,
    b: NodeNamespace,
    isReply: boolean,
    own?: Wire,
  ): Checkpoint[] => [
    ...out(a, { isReply }),
    ...bridge(a, isReply),
    ...(own
      ? [
          ...out({ nodeId: a.nodeId, netns: HOST }, { isReply, wire: own }),
          ...into({ nodeId: b.nodeId, netns: HOST }, { isReply, wire: own }),
        ]
      : []),
    ...(a.nodeId === b.nodeId ? [] : bridge(b, isReply)),
    ...into(b, { isReply }),
  ];
  const back = wire && { source: wire.destination, destination: wire.source };
  return [...direction(from, to, false, wire), ...direction(to, from, true, back)];
}

/** The path from a source through host namespaces to the first namespace that serves an address. */
export function pathThrough(
  from: NodeNamespace,
  locations: readonly NodeNamespace[],
  overlay: string | undefined,
): Checkpoint[] {
  const others = locations.filter((location) => !isSame(location, from));
  const direction = { isReply: false };
  const bridge = overlay ? across({ nodeId: from.nodeId, netns: overlay }, direction) : [];
  return [...out(from, direction), ...bridge, ...others.flatMap(through)];
}

/** Undefined if the packet was seen at every checkpoint. */
export function gapIn(
  path: readonly Checkpoint[],
  events: readonly NodeEvent[],
  mark: number,
): Gap | undefined {
  const isSeen = (point: Checkpoint) => {
    const sources = point.wire ? sourcesOf(point.wire, path, events) : [];
    return events.some((one) => isAt(one, point, { mark, sources }));
  };
  const sure = path.findLastIndex((point) => !point.wire && isSeen(point));
  // Underlay packets may carry other traffic, such as pings, so they cannot prove that a reply was sent.
  const isBack = path[sure]?.isReply ?? false;
  const last = path.findLastIndex((point) => (isBack || !point.isReply) && isSeen(point));
  const next = path[last + 1];
  return next && { last: path[last], next };
}

/** A multihomed host picks its source address by route, which may differ from its data path address. */
function sourcesOf(
  wire: Wire,
  path: readonly Checkpoint[],
  events: readonly NodeEvent[],
): string[] {
  const sender = path.find((point) => point.wire === wire);
  const sent = events.filter(
    (one) => sender && isSame(one, sender) && one.destination === wire.destination,
  );
  return [wire.source, ...sent.map(({ source }) => source)];
}

function isAt(
  seen: NodeEvent,
  { at, isReply, wire, ...location }: Checkpoint,
  { mark, sources }: { mark: number; sources: readonly string[] },
): boolean {
  if (seen.at !== at || !isSame(seen, location)) return false;
  if (!wire) return seen.mark === mark && seen.isReply === isReply;
  return sources.includes(seen.source) && seen.destination === wire.destination;
}
