import type { Candidate, TraceEvent } from '../../../netdriver/index.ts';
import type { NodeNamespace } from './facts.ts';
import { HOST, isSame } from './labels.ts';

/** Where a packet, or the answer to it, is to be seen. */
export interface Checkpoint extends NodeNamespace {
  readonly at: TraceEvent['at'];
  readonly isReply: boolean;
  /** Between these addresses of nodes, inside another packet. */
  readonly wire?: Wire;
}

type Wire = NonNullable<Candidate['wire']>;
type Way = Pick<Checkpoint, 'isReply' | 'wire'>;

/** Where a packet was seen last, and where not any more. */
export interface Gap {
  /** Undefined for a packet that never was sent. */
  readonly last: Checkpoint | undefined;
  readonly next: Checkpoint;
}

type Seen = TraceEvent & { readonly nodeId: string };

const out = ({ netns, nodeId }: NodeNamespace, way: Way): Checkpoint[] =>
  (['sent', 'left'] as const).map((at) => ({ netns, nodeId, at, ...way }));
const into = ({ netns, nodeId }: NodeNamespace, way: Way): Checkpoint[] =>
  (['arrived', 'delivered'] as const).map((at) => ({ netns, nodeId, at, ...way }));
const across = ({ netns, nodeId }: NodeNamespace, way: Way): Checkpoint[] =>
  (['entered', 'bridged'] as const).map((at) => ({ netns, nodeId, at, ...way }));
const through = ({ netns, nodeId }: NodeNamespace): Checkpoint[] =>
  (['arrived', 'forwarded'] as const).map((at) => ({ netns, nodeId, at, isReply: false }));

/**
 * From one namespace to another over a network, there and back. `overlay` is the namespace of its bridges, on
 * each of the nodes.
 */
export function pathBetween(
  from: NodeNamespace,
  to: NodeNamespace,
  { overlay, wire }: { readonly overlay?: string | undefined; readonly wire?: Wire | undefined },
): Checkpoint[] {
  const bridge = ({ nodeId }: NodeNamespace, isReply: boolean) =>
    overlay ? across({ nodeId, netns: overlay }, { isReply }) : [];
  const way = (a: NodeNamespace, b: NodeNamespace, isReply: boolean, own?: Wire): Checkpoint[] => [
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
  return [...way(from, to, false, wire), ...way(to, from, true, back)];
}

/** From a source to the first of the namespaces that answer for an address: through those of hosts. */
export function pathThrough(
  from: NodeNamespace,
  spots: readonly NodeNamespace[],
  overlay: string | undefined,
): Checkpoint[] {
  const others = spots.filter((spot) => !isSame(spot, from));
  const way = { isReply: false };
  const bridge = overlay ? across({ nodeId: from.nodeId, netns: overlay }, way) : [];
  return [...out(from, way), ...bridge, ...others.flatMap(through)];
}

/** Undefined when the packet was seen everywhere. */
export function gapIn(
  path: readonly Checkpoint[],
  sightings: readonly Seen[],
  mark: number,
): Gap | undefined {
  const isSeen = (point: Checkpoint) => {
    const sources = point.wire ? sourcesOf(point.wire, path, sightings) : [];
    return sightings.some((one) => isAt(one, point, { mark, sources }));
  };
  const sure = path.findLastIndex((point) => !point.wire && isSeen(point));
  // Packets between nodes may hold others, such as pings: none is the answer to what did not arrive.
  const isBack = path[sure]?.isReply ?? false;
  const last = path.findLastIndex((point) => (isBack || !point.isReply) && isSeen(point));
  const next = path[last + 1];
  return next && { last: path[last], next };
}

/** A host with several addresses sends from the one that its routes choose, which need not be that of its data path. */
function sourcesOf(wire: Wire, path: readonly Checkpoint[], sightings: readonly Seen[]): string[] {
  const sender = path.find((point) => point.wire === wire);
  const sent = sightings.filter(
    (one) => sender && isSame(one, sender) && one.destination === wire.destination,
  );
  return [wire.source, ...sent.map(({ source }) => source)];
}

function isAt(
  seen: Seen,
  { at, isReply, wire, ...spot }: Checkpoint,
  { mark, sources }: { mark: number; sources: readonly string[] },
): boolean {
  if (seen.at !== at || !isSame(seen, spot)) return false;
  if (!wire) return seen.mark === mark && seen.isReply === isReply;
  return sources.includes(seen.source) && seen.destination === wire.destination;
}
