import { decodeAttributes, decodeText, type NetlinkRequest, NLM_F_DUMP } from './message.ts';

/** Traffic control, tc(8): linux/rtnetlink.h and pkt_sched.h. */
const RTM = { GETQDISC: 38, GETTFILTER: 46 } as const;
const TCA = { KIND: 1, STATS2: 7 } as const;
const STATS_QUEUE = 3;
const DROPS_AT = 8;
const HEADER_SIZE = 20;
/** Parent handles from this value on are attachment points of the device, not qdiscs. */
const OWN_PLACES = 0xfffffff0;
/** The filter attachment points of the clsact and ingress qdiscs. */
const SIDES = { ingress: 0xfffffff2, egress: 0xfffffff3 } as const;

/** A queueing discipline. */
export interface Qdisc {
  /** The device's ifindex. */
  readonly index: number;
  /** `netem`, `clsact`, … */
  readonly kind: string;
  readonly handle: number;
  /** The handle of the parent qdisc and class. */
  readonly parent: number;
  readonly drops: number;
}

export const listQdiscs = dump(RTM.GETQDISC);

export const listFilters = (device: number, side: keyof typeof SIDES): NetlinkRequest =>
  dump(RTM.GETTFILTER, device, SIDES[side]);

export function decodeQdisc(body: Buffer): Qdisc {
  const attributes = decodeAttributes(body.subarray(HEADER_SIZE));
  const stats = decodeAttributes(attributes.get(TCA.STATS2) ?? Buffer.alloc(0));
  return {
    index: body.readInt32LE(4),
    handle: body.readUInt32LE(8),
    parent: body.readUInt32LE(12),
    kind: decodeText(attributes.get(TCA.KIND)),
    drops: stats.get(STATS_QUEUE)?.readUInt32LE(DROPS_AT) ?? 0,
  };
}

/** As tc names it: `u32 pref 49152`. */
export function decodeFilter(body: Buffer): string {
  const kind = decodeText(decodeAttributes(body.subarray(HEADER_SIZE)).get(TCA.KIND));
  return `${kind} pref ${body.readUInt16LE(18)}`;
}

/** Omits parent qdiscs, whose counters include the drops of their children. */
export function leafQdiscs(queues: readonly Qdisc[]): Qdisc[] {
  const holds = (one: Qdisc, other: Qdisc) =>
    other !== one &&
    other.index === one.index &&
    other.parent < OWN_PLACES &&
    other.parent >>> 16 === one.handle >>> 16;
  return queues.filter((one) => !queues.some((other) => holds(one, other)));
}

function dump(type: number, device = 0, parent = 0): NetlinkRequest {
  const body = Buffer.alloc(HEADER_SIZE);
  body.writeInt32LE(device, 4);
  body.writeUInt32LE(parent, 12);
  return { type, flags: NLM_F_DUMP, body };
}
