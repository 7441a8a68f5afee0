import { readFileSync } from 'node:fs';
import { legacyDrops } from './iptables/legacy-drops.ts';
import type { Namespaces } from './namespaces.ts';
import { decodeLink, dumps } from './netlink/dumps.ts';
import {
  decodeFilter,
  decodeQdisc,
  leafQdiscs,
  listFilters,
  listQdiscs,
} from './netlink/qdiscs.ts';
import { NetlinkSocket } from './netlink/socket.ts';
import type { ProgramRunner } from './process/programs.ts';
import type { DropCount, Netns } from './types.ts';

/** Columns of the connection tracker's table for new connections that it threw away. */
const LOSSES = ['insert_failed', 'drop', 'early_drop'];

/** See `Kernel.dropCounts`. */
export async function dropCounts(
  components: { readonly namespaces: Namespaces; readonly programs: ProgramRunner },
  netns: Netns,
): Promise<DropCount[]> {
  const { namespaces } = components;
  return [
    ...(await legacyDrops(components, netns)),
    ...namespaces.inside(netns, () => [...queueDrops(), ...trackerDrops(), ...ipsecDrops()]),
  ];
}

function queueDrops(): DropCount[] {
  const socket = new NetlinkSocket();
  try {
    const links = socket.dump(dumps.links, 'listing links').map(decodeLink);
    const queues = socket.dump(listQdiscs, 'listing qdiscs').map(decodeQdisc);
    return leafQdiscs(queues).flatMap(({ drops: packets, index, kind }): DropCount[] => {
      const dev = links.find((link) => link.index === index)?.name ?? '';
      if (packets === 0) return [];
      if (kind !== 'clsact' && kind !== 'ingress') {
        const by = { chain: `qdisc ${kind} of ${dev}`, rule: '', see: `tc qdisc show dev ${dev}` };
        return [{ by, packets }];
      }
      return (['ingress', 'egress'] as const).flatMap((side) => {
        const filters = socket.dump(listFilters(index, side), 'listing filters').map(decodeFilter);
        const chain = `tc filter ${[...new Set(filters)].join(', ')} at the ${side} of ${dev}`;
        const by = { chain, rule: '', see: `tc filter show dev ${dev} ${side}` };
        return filters.length > 0 ? [{ by, packets }] : [];
      });
    });
  } finally {
    socket.close();
  }
}

const trackerDrops = (): DropCount[] => parseTrackerDrops(counters('stat/nf_conntrack'));

/** Of packets that a policy forbids. */
function ipsecDrops(): DropCount[] {
  const counts = [...counters('xfrm_stat').matchAll(/^Xfrm(?:In|Out)PolBlock\s+(\d+)$/gm)];
  const packets = counts.reduce((sum, [, count]) => sum + Number(count), 0);
  const by = { chain: 'IPsec policy', rule: '', see: 'ip xfrm policy' };
  return packets > 0 ? [{ by, packets }] : [];
}

/** '' where the kernel does not count such things. */
function counters(name: string): string {
  try {
    return readFileSync(`/proc/thread-self/net/${name}`, 'utf8');
  } catch {
    return '';
  }
}

/** A line with the names of the columns, and one for each processor. */
export function parseTrackerDrops(text: string): DropCount[] {
  const [names = [], ...rows] = text
    .trim()
    .split('\n')
    .map((line) => line.trim().split(/\s+/));
  return LOSSES.flatMap((name) => {
    const column = names.indexOf(name);
    const packets = rows.reduce((sum, row) => sum + Number.parseInt(row[column] ?? '0', 16), 0);
    const by = { chain: `conntrack (${name})`, rule: '', see: 'conntrack -S' };
    return packets > 0 ? [{ by, packets }] : [];
  });
}
