import { closeSync } from 'node:fs';
import { KeyedLock } from '../../../common/async/keyed-lock.ts';
import { TABLE } from '../../base/names.ts';
import type { Namespaces } from '../namespaces.ts';
import { listenToGroups, MSG_DONTWAIT, RECEIVE_BYTES } from '../netlink/changes.ts';
import { decodeMessages } from '../netlink/message.ts';
import { NETLINK } from '../netlink/socket.ts';
import { decodeTrace, TRACE_GROUP, type TracedPacket, type TraceStep } from '../netlink/trace.ts';
import { syscall } from '../syscalls.ts';
import {
  type Checkpoint,
  isKernelError,
  type Link,
  type Netns,
  type PacketWatch,
  type TraceEvent,
} from '../types.ts';
import type { Nft } from './nft.ts';
import { device, joined, port, type RuleText, rule } from './rule-text.ts';
import { type NftChain, type Ruleset, renderChanges } from './ruleset.ts';

/** Source ports and ping ids of traced packets: above the kernel's ephemeral range. */
export const WATCHED_PORTS = { first: 61_000, last: 61_999 } as const;
const WATCH_TABLE = 'swarm_trace';
export const WATCH_TABLES: readonly string[] = ['inet', 'bridge', 'netdev'].map(
  (family) => `${family} ${WATCH_TABLE}`,
);

/** Matches nft's output, also for iptables rules. */
const DIVERTING = /\b(dnat|redirect|tproxy)\b/i;
const PROTOCOL = { ICMP: 1, TCP: 6, UDP: 17, ICMPV6: 58 } as const;
const ECHO_REPLY = { [PROTOCOL.ICMP]: 0, [PROTOCOL.ICMPV6]: 129 } as const;
/** Priorities before and after all foreign chains. */
const [FIRST, LAST] = [rule`-400`, rule`1000`];
/**
 * Bit offsets of the inner ports or ping id in a VXLAN packet, from the UDP header. They follow UDP and VXLAN
 * (8 bytes each), Ethernet (14), and IPv4 (20) or IPv6 (40). The EtherType gives the family.
 */
const INNER = [
  { type: rule`0x0800`, offsets: [400, 416, 432] },
  { type: rule`0x86dd`, offsets: [560, 576, 592] },
];

type BridgeCheckpoint = 'entered' | 'bridged';

interface WatchInit {
  readonly vxlanPort: number;
  readonly links: readonly Link[];
}

interface Components {
  readonly namespaces: Namespaces;
  readonly nft: Nft;
}

/**
 * See `Kernel.watchPackets`. Uses nftrace, so the kernel reports the rules that a packet hits. Watches of one
 * namespace may overlap: the marking rules are removed when the last one ends.
 */
export class PacketWatches {
  readonly #components: Components;
  readonly #lock = new KeyedLock();
  readonly #watching = new Map<Netns, number>();

  constructor(components: Components) {
    this.#components = components;
  }

  async begin(netns: Netns, init: WatchInit): Promise<PacketWatch> {
    const { namespaces } = this.#components;
    const group = { protocol: NETLINK.NETFILTER, groups: TRACE_GROUP };
    const fd = listenToGroups(namespaces, netns, group);
    try {
      growReceiveBuffer(fd);
      await this.#lock.run(netns, () => this.#mark(netns, init));
      return { end: () => this.#end(netns, fd) };
    } catch (error) {
      closeSync(fd);
      throw error;
    }
  }

  async #end(netns: Netns, fd: number): Promise<TraceEvent[]> {
    try {
      return await this.#explained(netns, traceEventsOf(netns, stepsIn(fd)));
    } finally {
      closeSync(fd);
      await this.#lock.run(netns, () => this.#unmark(netns));
    }
  }

  async #mark(netns: Netns, { links, vxlanPort }: WatchInit): Promise<void> {
    const { nft } = this.#components;
    const others = this.#watching.get(netns) ?? 0;
    if (others === 0) {
      const hasBridge = links.some(({ kind }) => kind === 'bridge');
      const rulesets = [...(hasBridge ? [bridgeRuleset()] : []), watchRuleset(vxlanPort)];
      await nft.run(netns, renderChanges([], rulesets));
      // A device may have been deleted meanwhile; tracing works without the device hooks.
      const devices = renderChanges([], [deviceRuleset(links, vxlanPort)]);
      await nft.run(netns, devices).catch(() => {});
    }
    this.#watching.set(netns, others + 1);
  }

  async #unmark(netns: Netns): Promise<void> {
    const { namespaces, nft } = this.#components;
    const others = (this.#watching.get(netns) ?? 1) - 1;
    this.#watching.set(netns, others);
    if (others > 0) return;
    this.#watching.delete(netns);
    if (!namespaces.exists(netns)) return;
    for (const name of WATCH_TABLES) await nft.removeTable(netns, name);
  }

  /** Adds the text of the rules that dropped packets; each rule is read once. */
  async #explained(netns: Netns, seen: readonly Seen[]): Promise<TraceEvent[]> {
    const texts = new Map<string, Promise<string>>();
    const explained = await Promise.all(
      seen.map(async ({ step, ...sighting }): Promise<TraceEvent> => {
        if (sighting.at !== 'dropped' && sighting.at !== 'diverted') return sighting;
        const chain = `chain ${step.chain} of table ${step.family} ${step.table}`;
        const key = `${chain} ${step.handle}`;
        const text = texts.get(key) ?? this.#components.nft.ruleText(netns, step);
        texts.set(key, text);
        return { ...sighting, by: { chain, rule: await text } };
      }),
    );
    // Most accepting rules do not modify the packet.
    return explained.filter(({ at, by }) => at !== 'diverted' || DIVERTING.test(by?.rule ?? ''));
  }
}

type Seen = Omit<TraceEvent, 'by'> & { readonly step: TraceStep };

const RANGE = rule`${port(WATCHED_PORTS.first)}-${port(WATCHED_PORTS.last)}`;
const MARK = rule`meta nftrace set 1`;
const MARKS = [
  rule`meta l4proto { tcp, udp } th sport ${RANGE} ${MARK}`,
  rule`meta l4proto { tcp, udp } th dport ${RANGE} ${MARK}`,
  rule`icmp id ${RANGE} ${MARK}`,
  rule`icmpv6 id ${RANGE} ${MARK}`,
];

const at = (hook: RuleText, priority: RuleText, rules: readonly RuleText[] = []): NftChain => ({
  hook: rule`type filter hook ${hook} priority ${priority}; policy accept;`,
  rules,
});

/** Frames bridged from port to port traverse no other chains. */
function bridgeRuleset(): Ruleset {
  const chains: Record<BridgeCheckpoint, NftChain> = {
    entered: at(rule`prerouting`, FIRST, MARKS),
    bridged: at(rule`postrouting`, LAST),
  };
  return { family: 'bridge', table: WATCH_TABLE, maps: {}, chains };
}

/** Also marks packets encapsulated in VXLAN. */
const allMarks = (vxlanPort: number): RuleText[] => [
  ...MARKS,
  ...INNER.flatMap(({ offsets, type }) => {
    const inner = rule`udp dport ${port(vxlanPort)} @th,224,16 ${type}`;
    return offsets.map((offset) => rule`${inner} @th,${offset},16 ${RANGE} ${MARK}`);
  }),
];

/** Foreign netdev rules see packets before all other chains do. */
function deviceRuleset(links: readonly Link[], vxlanPort: number): Ruleset {
  const devices = joined(
    links.map(({ name }) => device(name)),
    ', ',
  );
  const hook = rule`type filter hook ingress devices = { ${devices} } priority ${FIRST}; policy accept;`;
  const chains = { come: { hook, rules: allMarks(vxlanPort) } };
  return { family: 'netdev', table: WATCH_TABLE, maps: {}, chains };
}

function watchRuleset(vxlanPort: number): Ruleset {
  const marks = allMarks(vxlanPort);
  const chains: Record<Exclude<Checkpoint, BridgeCheckpoint>, NftChain> = {
    arrived: at(rule`prerouting`, FIRST, marks),
    sent: at(rule`output`, FIRST, marks),
    delivered: at(rule`input`, LAST),
    forwarded: at(rule`forward`, LAST),
    left: at(rule`postrouting`, LAST),
  };
  return { family: 'inet', table: WATCH_TABLE, maps: {}, chains };
}

const [SOL_SOCKET, SO_RCVBUFFORCE] = [1, 33];
const BUFFER_BYTES = 4 * 1024 * 1024;

/**
 * The socket is read only at the end. It gets one message per packet and chain, and by default holds a few
 * hundred.
 */
function growReceiveBuffer(fd: number): void {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32LE(BUFFER_BYTES);
  try {
    syscall('setsockopt', fd, SOL_SOCKET, SO_RCVBUFFORCE, bytes, bytes.length);
  } catch (error) {
    // Root in a user namespace lacks the permission, and sees only the first packets.
    if (!isKernelError(error, 'EPERM')) throw error;
  }
}

/** Bounds the read loop: packets may arrive as fast as they are read. */
const READS_MAX = 10_000;

/** Reads the queued trace messages. */
function stepsIn(fd: number): TraceStep[] {
  const received = Buffer.alloc(RECEIVE_BYTES);
  const steps: TraceStep[] = [];
  for (let reads = 0; reads < READS_MAX; reads++) {
    try {
      const size = syscall('recv', fd, received, received.length, MSG_DONTWAIT);
      for (const message of decodeMessages(received.subarray(0, size))) {
        const step = decodeTrace(message);
        if (step) steps.push(step);
      }
    } catch (error) {
      // The buffer overflowed: the queued messages are enough.
      if (isKernelError(error, 'ENOBUFS')) continue;
      if (isKernelError(error, 'EAGAIN', 'EWOULDBLOCK')) break;
      throw error;
    }
  }
  return steps;
}

/** Keeps the relevant steps: the ends of our own chains, and drops. */
function traceEventsOf(netns: Netns, steps: readonly TraceStep[]): Seen[] {
  const packets = new Map<number, TracedPacket>();
  return steps.flatMap((step) => {
    if (step.packet) packets.set(step.id, step.packet);
    const packet = packets.get(step.id);
    const isOwn = step.table === WATCH_TABLE;
    if (!packet || (isOwn && step.family === 'netdev')) return [];
    const isDiverted = step.accepts && step.type === 'rule' && !isOwn && step.table !== TABLE;
    if (!step.drops && !isDiverted && !(isOwn && step.type === 'policy')) return [];
    const at = step.drops ? 'dropped' : isDiverted ? 'diverted' : (step.chain as Checkpoint);
    const { source, destination } = packet;
    return [{ netns, at, source, destination, ...markOf(packet), step }];
  });
}

/** The packet's port or ping id within `WATCHED_PORTS`, and its direction. */
function markOf({ protocol, transport }: TracedPacket): Pick<TraceEvent, 'mark' | 'isReply'> {
  const isWatched = (value: number) => value >= WATCHED_PORTS.first && value <= WATCHED_PORTS.last;
  if (transport.length < 8) return { mark: undefined, isReply: false };
  if (protocol === PROTOCOL.ICMP || protocol === PROTOCOL.ICMPV6) {
    const isReply = transport.readUInt8(0) === ECHO_REPLY[protocol];
    return { mark: transport.readUInt16BE(4), isReply };
  }
  const [source, destination] = [transport.readUInt16BE(0), transport.readUInt16BE(2)];
  if (isWatched(destination)) return { mark: destination, isReply: true };
  return { mark: isWatched(source) ? source : undefined, isReply: false };
}
