// The published port ranges that admins have given to stacks.

import { truncatedList } from '../../../common/base/text.ts';
import { PORT_MAX } from '../../../common/net/port.ts';
import {
  formatPortRange,
  inRanges,
  mergeRanges,
  type PortRange,
} from '../../../common/net/port-ranges.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { ReadTx } from '../../store/types.ts';

const NAMED_RANGES_MAX = 16;

/** Undefined if the stack's ports are not limited. */
export function rangesOf(tx: ReadTx, stack: string | undefined): readonly PortRange[] | undefined {
  return tx.get('stackLimits', stack ?? '')?.spec?.ports?.ranges;
}

/** Tests in constant time whether any stack's range has a port: one service can publish thousands. */
export function assignedPorts(tx: ReadTx): (port: number) => boolean {
  const ranges = [...tx.all('stackLimits')].flatMap(({ spec }) => spec?.ports?.ranges ?? []);
  if (ranges.length === 0) return () => false;
  const mask = new Uint8Array(PORT_MAX + 1);
  for (const { first, last } of mergeRanges(ranges)) mask.fill(1, first, last + 1);
  return (port) => mask[port] === 1;
}

export function stackWithPort(tx: ReadTx, port: number): string | undefined {
  return [...tx.all('stackLimits')].find(({ spec }) => inRanges(spec?.ports?.ranges ?? [], port))
    ?.id;
}

export function publishedRanges(services: readonly Service[]): PortRange[] {
  const ports = services.flatMap(({ endpoint }) => endpoint?.ports ?? []);
  return mergeRanges(
    ports.flatMap(({ publishedPort: port }) => (port ? [{ first: port, last: port }] : [])),
  );
}

export function describeRanges(ranges: readonly PortRange[]): string {
  return truncatedList(ranges.map(formatPortRange), NAMED_RANGES_MAX) || 'none';
}
