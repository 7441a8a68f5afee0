import { consecutiveRanges } from '../../common/base/ranges.ts';
import type { EndpointEntry, IngressPort } from '../records/endpoint.ts';

/** A task is behind the published ports from `first` to `last`, all with the settings of `port`. */
export interface Claim {
  readonly row: EndpointEntry;
  readonly port: Omit<IngressPort, 'name' | 'publishedPort' | 'targetPort'>;
  readonly first: number;
  readonly last: number;
}

export type PortRange = Omit<Claim, 'row'>;

/** Rows are immutable and outlive many plans, so each list of ports is read once. */
const knownRanges = new WeakMap<readonly IngressPort[], readonly PortRange[]>();

/**
 * The claims of `rows`, grouped by the ranges of ports within which no claim begins or ends. A range
 * of thousands of ports thus costs one claim per task, as a single port does.
 */
export function claimsByRange(rows: readonly EndpointEntry[]): Claim[][] {
  const starts = new Set<number>();
  for (const { record } of rows) {
    for (const { port, first, last } of rangesOf(record.ingressPorts)) {
      starts.add(keyOf(port, first)).add(keyOf(port, last + 1));
    }
  }
  const sorted = [...starts].sort((a, b) => a - b);
  const lengths = new Map(sorted.map((key, i) => [key, (sorted[i + 1] ?? key + 1) - key]));
  const groups = new Map<number, Claim[]>();
  for (const row of rows) {
    for (const range of rangesOf(row.record.ingressPorts)) {
      for (let first = range.first; first <= range.last; ) {
        const key = keyOf(range.port, first);
        const next = first + (lengths.get(key) ?? 1);
        const group = groups.get(key) ?? [];
        groups.set(key, group);
        group.push({ row, port: range.port, first, last: next - 1 });
        first = next;
      }
    }
  }
  return [...groups.values()];
}

/** Orders by protocol, then by number; 65536, the end of the last range, is a number too. */
function keyOf({ protocol }: Claim['port'], number: number): number {
  return protocol * 2 ** 17 + number;
}

export function rangesOf(ports: readonly IngressPort[]): readonly PortRange[] {
  const known = knownRanges.get(ports);
  if (known) return known;
  const published = ports.filter(({ publishedPort }) => publishedPort > 0);
  const ranges = consecutiveRanges(published, continues).map((run) => {
    const port = run[0] as IngressPort;
    return { port, first: port.publishedPort, last: port.publishedPort + run.length - 1 };
  });
  knownRanges.set(ports, ranges);
  return ranges;
}

function continues(a: IngressPort, b: IngressPort): boolean {
  return (
    a.publishedPort + 1 === b.publishedPort &&
    a.protocol === b.protocol &&
    a.snat === b.snat &&
    a.preferLocal === b.preferLocal &&
    a.proxyProtocol === b.proxyProtocol &&
    a.allow === b.allow &&
    a.on.length === b.on.length &&
    a.on.every((place, i) => place === b.on[i])
  );
}
