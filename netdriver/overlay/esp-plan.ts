import { createHash, createHmac } from 'node:crypto';
import { isIP } from 'node:net';
import type { GossipPeer } from '../../proto/gen/swarm/dispatcher.ts';
import { TABLE } from '../base/names.ts';
import type { EspState, IpsecOp } from '../kernel/encryption.ts';
import { port, rule } from '../kernel/nftables/rule-text.ts';
import type { Ruleset } from '../kernel/nftables/ruleset.ts';

/** A key for AES-GCM, and the salt that comes before the counter in each nonce. */
export const KEY_BYTES = 16 + 4;
/** SPIs below are reserved. */
const FIRST_SPI = 256;
/** In the first byte of the `reqid` of our states; those of what arrives have nothing else. */
const OURS = 0x53;
const INBOUND_REQID = OURS * 2 ** 24;

export interface EspView {
  /** From the managers: the next key, the one to send with, the one before. */
  readonly keys: readonly Uint8Array[];
  /** With this node. */
  readonly members: readonly Pick<GossipPeer, 'nodeId' | 'dataPathAddr' | 'espNonce'>[];
  readonly nodeId: string;
  /** Of this node, as it is now: what the managers tell may be older. */
  readonly nonce: Uint8Array;
}

export interface PlannedState extends EspState {
  readonly key: Buffer;
}

export interface EspPlan {
  readonly arriving: readonly PlannedState[];
  readonly leaving: readonly PlannedState[];
  /** Of the states to send with; without one nothing may leave. */
  readonly reqid: number | undefined;
}

type Member = EspView['members'][number];

/**
 * What this node needs to exchange encrypted packets with every other one. A key is accepted 12 hours before
 * anybody sends with it, and until 12 hours after.
 */
export function planEsp({ keys, members, nodeId, nonce }: EspView): EspPlan {
  const self = members.find((member) => member.nodeId === nodeId);
  // The others know this node by what the managers tell, and by nothing else.
  if (!self || nonce.length === 0 || !Buffer.from(nonce).equals(self.espNonce)) {
    return { arriving: [], leaving: [], reqid: undefined };
  }
  const family = isIP(self.dataPathAddr);
  const others = members.filter(
    (member) =>
      member !== self && member.espNonce.length > 0 && isIP(member.dataPathAddr) === family,
  );
  const sending = keys[1];
  return {
    arriving: keys.flatMap((key) =>
      others.map((other) => ({ ...stateOf(key, other, self), reqid: INBOUND_REQID })),
    ),
    leaving: keys.slice(0, 2).flatMap((key) => {
      const reqid = reqidOf(key);
      return others.map((other) => ({ ...stateOf(key, self, other), reqid }));
    }),
    reqid: sending && reqidOf(sending),
  };
}

/** Of the states that send with a key of the managers. */
export function reqidOf(key: Uint8Array): number {
  const digest = createHash('sha256').update('reqid').update(key).digest();
  return INBOUND_REQID + Math.max(1, digest.readUIntBE(0, 3));
}

export function isOurs({ reqid }: EspState): boolean {
  return reqid >>> 24 === OURS;
}

/** HKDF-Expand (RFC 5869) of a key that is uniform already, for one direction between two nodes. */
function stateOf(key: Uint8Array, from: Member, to: Member) {
  const names = [from, to].map(({ nodeId, dataPathAddr }) => `${nodeId} ${dataPathAddr}`);
  const secret = createHmac('sha256', key)
    .update(Buffer.concat([from.espNonce, to.espNonce]))
    .update(`swarm-ts esp ${names.join(' ')}\x01`)
    .digest();
  const spi = secret.readUInt32BE(KEY_BYTES);
  return {
    destination: to.dataPathAddr,
    spi: spi < FIRST_SPI ? spi + FIRST_SPI : spi,
    key: secret.subarray(0, KEY_BYTES),
  };
}

/** States for one address must differ in their SPIs, which are random. */
export function hasDuplicateSpis(states: readonly EspState[]): boolean {
  return new Set(states.map(nameOf)).size < states.length;
}

/** What tells one state from another. */
export function nameOf({ destination, spi }: Pick<EspState, 'destination' | 'spi'>): string {
  return `${destination} ${spi.toString(16)}`;
}

/** With the key that it is of, for as long as that is in use. */
export function idOf(state: EspState): string {
  return `${state.reqid} ${nameOf(state)}`;
}

/** States whose node has another nonce by now. The kernel would choose between them and the new ones. */
export function supersededBy(plan: EspPlan, present: readonly EspState[]): EspState[] {
  const pathOf = ({ reqid, destination }: EspState) => `${reqid} ${destination}`;
  const successors = new Map(plan.leaving.map((state) => [pathOf(state), nameOf(state)]));
  return present.filter(
    (state) => (successors.get(pathOf(state)) ?? nameOf(state)) !== nameOf(state),
  );
}

/**
 * The states to send with that are there after `espOps`. One whose key is still in use stays when its node
 * goes: the node could come back, and the state not be made again.
 */
export function outboundAfter(
  plan: EspPlan,
  present: readonly EspState[],
  keys: readonly Uint8Array[],
): string[] {
  const living = new Set(keys.map(reqidOf));
  const superseded = new Set(supersededBy(plan, present));
  const kept = present.filter((state) => living.has(state.reqid) && !superseded.has(state));
  return [...new Set([...plan.leaving, ...kept].map(nameOf))].sort();
}

/** First what is new, so that nothing is sent or comes without a state. */
export function espOps(
  plan: EspPlan,
  present: readonly EspState[],
  init: Ports & { readonly keys: readonly Uint8Array[] },
): IpsecOp[] {
  const planned = [...plan.arriving, ...plan.leaving];
  const there = new Set(present.map(nameOf));
  const wanted = new Set([...planned.map(nameOf), ...outboundAfter(plan, present, init.keys)]);
  return [
    ...planned
      .filter((state) => !there.has(nameOf(state)))
      .map((state) => ({ op: 'add-state', ...state }) as const),
    ...policies(init, plan.reqid),
    ...removals(present.filter((state) => !wanted.has(nameOf(state)))),
  ];
}

/** Where packets of encrypted networks arrive, by the family in which the nodes reach each other. */
export interface Ports {
  readonly port: number;
  readonly isIpv6: boolean;
}

/** What holds for all packets of encrypted networks. Without a `reqid` none may leave. */
export function policies({ port, isIpv6 }: Ports, reqid?: number): IpsecOp[] {
  const leaving = reqid === undefined ? {} : { reqid };
  return [
    { op: 'set-policy', direction: 'in', port, isIpv6, reqid: INBOUND_REQID },
    { op: 'set-policy', direction: 'out', port, isIpv6, ...leaving },
  ];
}

/**
 * The same once more, by nftables: programs for IPsec remove all policies when they start, and firewalls all
 * rules. Either alone keeps packets from leaving or coming in clear.
 */
export function guardRules(ports: Pick<Ports, 'port'>): Ruleset {
  const encrypted = rule`udp dport ${port(ports.port)}`;
  return {
    family: 'inet',
    table: TABLE,
    maps: {},
    chains: {
      leaving: {
        hook: rule`type filter hook output priority filter; policy accept;`,
        rules: [rule`${encrypted} rt ipsec missing drop`],
      },
      arriving: {
        hook: rule`type filter hook input priority filter; policy accept;`,
        rules: [rule`${encrypted} meta ipsec missing drop`],
      },
    },
  };
}

export function removals(states: readonly EspState[]): IpsecOp[] {
  return states.map(({ destination, spi }) => ({ op: 'del-state', destination, spi }));
}
