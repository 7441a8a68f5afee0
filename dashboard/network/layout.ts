// The geometry of a network's diagram. Left to right: published ports, services, the network as a
// bus, nodes, and the probed paths between nodes. It grows only downwards.
import { type Annotations, type Path, severityOf } from './annotations.ts';
import type { Topology, TopologyNode, TopologyService } from './topology.ts';

export const COLUMNS = {
  ports: { x: 16, width: 124 },
  services: { x: 164, width: 190 },
  bus: { x: 386, width: 12 },
  nodes: { x: 430, width: 310 },
} as const;
export const DIAGRAM_WIDTH = 950;
export const LINE_HEIGHT = 19;
/** The y of the first boxes, below the column titles. */
export const TOP = 44;
/** From the top of a box to the middle of its title, where its links attach. */
export const TITLE_OFFSET = 18;
/** What is drawn at most; the endpoint list has the rest. */
export const DRAWN = { boxes: 24, endpoints: 6, ports: 3, arcs: 6 } as const;

const GAP = 12;
const PADDING = 17;
const ARC_BULGE = { least: 32, step: 110, most: 160 } as const;

export interface Box<T> {
  readonly item: T;
  readonly y: number;
  readonly height: number;
}

export interface Arc extends Path {
  readonly d: string;
  readonly labelX: number;
  readonly labelY: number;
}

export interface Layout {
  readonly height: number;
  readonly services: readonly Box<TopologyService>[];
  readonly nodes: readonly Box<TopologyNode & { readonly omitted: number }>[];
  readonly arcs: readonly Arc[];
}

/** Where something must be left out, failures stay. */
export function layOut(topology: Topology, { marks, paths }: Annotations): Layout {
  const rankOf = ({ id }: { id: string }) =>
    marks.has(id) ? 1 + severityOf(marks.get(id)?.tone) : 0;
  const nodeRank = (node: TopologyNode) =>
    Math.max(node.isReady ? rankOf(node) : 3, ...node.endpoints.map(rankOf));
  const services = stack(topology.services.slice(0, DRAWN.boxes), ({ vips, ports }) =>
    Math.max(1 + Math.max(1, vips.length), Math.min(ports.length, DRAWN.ports)),
  );
  const drawnNodes = highest(topology.nodes, DRAWN.boxes, nodeRank).map((node) => {
    const endpoints = highest(node.endpoints, DRAWN.endpoints, rankOf);
    return { ...node, endpoints, omitted: node.endpoints.length - endpoints.length };
  });
  const nodes = stack(
    drawnNodes,
    ({ endpoints, omitted }) => 2 + endpoints.length + Math.sign(omitted),
  );
  const bottom = Math.max(...[...services, ...nodes].map(({ y, height }) => y + height), TOP);
  return { height: bottom + GAP, services, nodes, arcs: arcsOf(paths, nodes) };
}

function arcsOf(paths: readonly Path[], nodes: Layout['nodes']): Arc[] {
  const anchors = new Map(
    nodes.map(({ item, y, height }, row) => [item.id, { row, y: y + height / 2 }]),
  );
  const drawable = paths.filter(({ from, to }) => anchors.has(from) && anchors.has(to));
  // A full mesh of healthy paths would hide the faulty ones.
  const drawn =
    drawable.length > DRAWN.arcs ? drawable.filter(({ tone }) => tone !== 'ok') : drawable;
  const x = COLUMNS.nodes.x + COLUMNS.nodes.width;
  return drawn.slice(0, DRAWN.boxes).map((path) => {
    const [a, b] = [anchors.get(path.from)!, anchors.get(path.to)!];
    const bulge = Math.min(
      ARC_BULGE.most,
      ARC_BULGE.least + ARC_BULGE.step * (Math.abs(a.row - b.row) - 1),
    );
    const d = `M${x},${a.y}C${x + bulge},${a.y} ${x + bulge},${b.y} ${x},${b.y}`;
    // The apex of this Bézier curve is at three quarters of its control points' offset.
    return { ...path, d, labelX: x + bulge * 0.75 + 5, labelY: (a.y + b.y) / 2 };
  });
}

function stack<T>(items: readonly T[], linesOf: (item: T) => number): Box<T>[] {
  let y = TOP;
  return items.map((item) => {
    const box = { item, y, height: PADDING + LINE_HEIGHT * linesOf(item) };
    y += box.height + GAP;
    return box;
  });
}

/** The `count` items of the highest rank, in their original order. */
function highest<T>(items: readonly T[], count: number, rankOf: (item: T) => number): readonly T[] {
  if (items.length <= count) return items;
  const kept = new Set(items.toSorted((a, b) => rankOf(b) - rankOf(a)).slice(0, count));
  return items.filter((item) => kept.has(item));
}
