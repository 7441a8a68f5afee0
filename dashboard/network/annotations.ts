// The results of `doctor` and `trace`, as marks on a network's diagram.

import type { Problem, TraceVerdict } from '../../common/api/health/diagnostics.ts';
import type { Status, Tone } from '../state/status.ts';
import type { Topology } from './topology.ts';

interface PathCheck {
  readonly nodeId: string;
  readonly replyMs?: number;
  readonly largest?: number;
  readonly lost?: string;
  readonly losesTcp?: boolean;
}

/** What the diagram uses of `GET /cluster/network`. */
export interface DoctorReport {
  readonly nodes: readonly {
    readonly id: string;
    readonly error?: string;
    readonly ways?: { readonly mtu: number; readonly ways: readonly PathCheck[] };
  }[];
  readonly troubles: readonly Problem[];
}

/** Between two nodes, by ID. */
export interface Path extends Status {
  readonly from: string;
  readonly to: string;
}

export interface Annotations {
  /** By node or task ID. */
  readonly marks: ReadonlyMap<string, Status>;
  /** At most one per pair of nodes. */
  readonly paths: readonly Path[];
}

export const NO_ANNOTATIONS: Annotations = { marks: new Map(), paths: [] };

export function doctorAnnotations({ nodes }: DoctorReport): Annotations {
  const paths = worstPerPair(
    nodes.flatMap(({ id, ways }) =>
      (ways?.ways ?? []).map((check) => ({
        from: id,
        to: check.nodeId,
        ...pathStatus(check, ways?.mtu ?? 0),
      })),
    ),
  );
  const faulty = new Set(
    paths.filter(({ tone }) => tone !== 'ok').flatMap(({ from, to }) => [from, to]),
  );
  const statusOf = (id: string, error: string | undefined): Status => {
    if (error) return { tone: 'bad', label: 'unreachable' };
    return faulty.has(id)
      ? { tone: 'warn', label: 'path fails' }
      : { tone: 'ok', label: 'paths ok' };
  };
  const probed = nodes.filter(({ error, ways }) => error || ways);
  return { marks: new Map(probed.map(({ id, error }) => [id, statusOf(id, error)])), paths };
}

/** Hops name their location in text: `web.1 on node-1`, `load balancer on node-1`. */
export function traceAnnotations({ from, hops }: TraceVerdict, { nodes }: Topology): Annotations {
  const outcomes = new Map(hops.map(({ at, isOk }) => [at, isOk]));
  const balancer = nodes.find(({ name }) => outcomes.has(`load balancer on ${name}`));
  const source =
    balancer ?? nodes.find(({ name }) => from === name || from.endsWith(` on ${name}`));
  const marks = new Map<string, Status>();
  const paths: Path[] = [];
  if (source) marks.set(source.id, { tone: 'busy', label: balancer ? 'load balancer' : 'source' });
  for (const node of nodes) {
    for (const { id, name } of node.endpoints) {
      const at = `${name} on ${node.name}`;
      const isOk = outcomes.get(at);
      if (isOk === undefined) continue;
      if (at === from && isOk) {
        marks.set(id, { tone: 'busy', label: 'source' });
        continue;
      }
      const status: Status = isOk
        ? { tone: 'ok', label: 'reached' }
        : { tone: 'bad', label: 'failed' };
      marks.set(id, status);
      if (source && source !== node) paths.push({ from: source.id, to: node.id, ...status });
    }
  }
  return { marks, paths: worstPerPair(paths) };
}

export function severityOf(tone: Tone | undefined): number {
  return tone === 'bad' ? 2 : Number(tone === 'warn');
}

function pathStatus({ replyMs, lost, losesTcp, largest }: PathCheck, mtu: number): Status {
  if (replyMs === undefined) return { tone: 'bad', label: 'no reply' };
  if (losesTcp) return { tone: 'bad', label: 'TCP fails' };
  if (lost) return { tone: 'warn', label: `${lost} lost` };
  if (largest !== undefined && largest < mtu) return { tone: 'warn', label: `MTU ${largest}` };
  return { tone: 'ok', label: `${replyMs.toFixed(1)} ms` };
}

function worstPerPair(paths: readonly Path[]): Path[] {
  const worst = new Map<string, Path>();
  for (const path of paths) {
    const pair = [path.from, path.to].sort().join(' ');
    const known = worst.get(pair);
    if (!known || severityOf(path.tone) > severityOf(known.tone)) worst.set(pair, path);
  }
  return [...worst.values()];
}
