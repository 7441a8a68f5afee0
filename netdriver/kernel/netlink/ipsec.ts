import type { EspState, IpsecOp, SourcePolicy } from '../encryption.ts';
import { AF_INET, AF_INET6 } from './constants.ts';
import {
  attribute,
  decodeAttributes,
  ipBytes,
  ipText,
  type NetlinkRequest,
  NLM_F_DUMP,
  text,
  u32,
} from './message.ts';

/** Numbers and sizes of linux/xfrm.h. Addresses, ports and SPIs are in network byte order. */
export const XFRM_MSG = {
  NEWSA: 16,
  DELSA: 17,
  GETSA: 18,
  DELPOLICY: 20,
  GETPOLICY: 21,
  UPDPOLICY: 25,
  FLUSHSA: 28,
  FLUSHPOLICY: 29,
} as const;
/** Bits of the groups that hear of states and of policies. */
export const XFRM_GROUPS = (1 << 2) | (1 << 3);
const XFRMA = { TMPL: 5, ALG_AEAD: 18, MARK: 21, REPLAY_ESN_VAL: 23 } as const;
const IPPROTO_ESP = 50;
const IPPROTO_UDP = 17;
const TRANSPORT_MODE = 0;
const STATE_ESN = 128;
const POLICY = { in: 0, out: 1, allow: 0, block: 1 } as const;
const SELECTOR_SIZE = 56;
const POLICY_SIZE = 168;
/** Near the lowest precedence. They also identify the source policies among the host's. */
const SOURCE_PRIORITY = { admit: 0xffff_7300, block: 0xffff_7301 } as const;
const ALL = 0xffffffff;

const ALGORITHM = 'rfc4106(gcm(aes))';
/**
 * Of the authentication tag. With 16 bytes a packet of the MTU that Docker gives to encrypted networks would
 * not fit into an Ethernet frame.
 */
const TAG_BITS = 64;
/** How many packets may overtake one that is still accepted; a multiple of 32. */
const REPLAY_WINDOW = 1024;

export function ipsecRequest(op: IpsecOp): NetlinkRequest {
  switch (op.op) {
    case 'add-state':
      return { type: XFRM_MSG.NEWSA, flags: 0, body: newState(op) };
    case 'del-state':
      return { type: XFRM_MSG.DELSA, flags: 0, body: stateId(op) };
    case 'set-policy':
      return { type: XFRM_MSG.UPDPOLICY, flags: 0, body: newPolicy(op) };
    case 'del-policy':
      return { type: XFRM_MSG.DELPOLICY, flags: 0, body: policyId(op) };
    case 'set-source-policy':
      return { type: XFRM_MSG.UPDPOLICY, flags: 0, body: newSourcePolicy(op) };
    case 'del-source-policy': {
      const id = Buffer.concat([selectorOf(op), Buffer.alloc(8), ...markOf(op)]);
      return { type: XFRM_MSG.DELPOLICY, flags: 0, body: id };
    }
  }
}

export const dumpStates: NetlinkRequest = {
  type: XFRM_MSG.GETSA,
  flags: NLM_F_DUMP,
  body: Buffer.alloc(0),
};

export const dumpPolicies: NetlinkRequest = { ...dumpStates, type: XFRM_MSG.GETPOLICY };

/** Undefined for any other policy. */
export function decodeSourcePolicy(body: Buffer): SourcePolicy | undefined {
  const priority = body.readUInt32LE(152);
  if (priority !== SOURCE_PRIORITY.admit && priority !== SOURCE_PRIORITY.block) return undefined;
  const sourceBytes = body.readUInt8(43) / 8;
  const mark = decodeAttributes(body.subarray(POLICY_SIZE)).get(XFRMA.MARK)?.readUInt32LE();
  return {
    port: body.readUInt16BE(32),
    isIpv6: body.readUInt16LE(40) === AF_INET6,
    ...(sourceBytes > 0 && { source: ipText(body.subarray(16, 16 + sourceBytes)) }),
    ...(mark !== undefined && { mark }),
  };
}

/** Undefined for what is not ESP. */
export function decodeState(body: Buffer): EspState | undefined {
  if (body.readUInt8(76) !== IPPROTO_ESP) return undefined;
  const size = body.readUInt16LE(212) === AF_INET6 ? 16 : 4;
  return {
    destination: ipText(body.subarray(56, 56 + size)),
    spi: body.readUInt32BE(72),
    reqid: body.readUInt32LE(208),
  };
}

/** struct xfrm_usersa_info: selector, id, source, limits, use, statistics, and the rest. */
function newState({ destination, spi, reqid, key }: IpsecOp & { op: 'add-state' }): Buffer {
  const info = Buffer.alloc(224);
  const family = familyOf(destination.includes(':'));
  info.writeUInt16LE(family, 40);
  ipBytes(destination).copy(info, SELECTOR_SIZE);
  info.writeUInt32BE(spi, 72);
  info.writeUInt8(IPPROTO_ESP, 76);
  unlimited(info, 96);
  info.writeUInt32LE(reqid, 208);
  info.writeUInt16LE(family, 212);
  info.writeUInt8(TRANSPORT_MODE, 214);
  info.writeUInt8(STATE_ESN, 216);
  const name = Buffer.alloc(64);
  text(ALGORITHM).copy(name);
  const algorithm = Buffer.concat([name, u32(key.length * 8), u32(TAG_BITS), key]);
  const words = REPLAY_WINDOW / 32;
  const replay = Buffer.alloc(24 + 4 * words);
  replay.writeUInt32LE(words, 0);
  replay.writeUInt32LE(REPLAY_WINDOW, 20);
  return Buffer.concat([
    info,
    attribute(XFRMA.ALG_AEAD, algorithm),
    attribute(XFRMA.REPLAY_ESN_VAL, replay),
  ]);
}

function stateId({ destination, spi }: IpsecOp & { op: 'del-state' }): Buffer {
  const id = Buffer.alloc(24);
  ipBytes(destination).copy(id, 0);
  id.writeUInt32BE(spi, 16);
  id.writeUInt16LE(familyOf(destination.includes(':')), 20);
  id.writeUInt8(IPPROTO_ESP, 22);
  return id;
}

/** struct xfrm_userpolicy_info: selector, limits, use, and the rest; with one template, or to block. */
function newPolicy({ reqid, ...policy }: IpsecOp & { op: 'set-policy' }): Buffer {
  const info = Buffer.alloc(POLICY_SIZE);
  selectorOf(policy).copy(info);
  unlimited(info, SELECTOR_SIZE);
  info.writeUInt8(POLICY[policy.direction], 160);
  info.writeUInt8(reqid === undefined ? POLICY.block : POLICY.allow, 161);
  if (reqid === undefined) return info;
  const template = Buffer.alloc(64);
  template.writeUInt8(IPPROTO_ESP, 20);
  template.writeUInt16LE(familyOf(policy.isIpv6), 24);
  template.writeUInt32LE(reqid, 44);
  template.writeUInt8(TRANSPORT_MODE, 48);
  for (const algorithms of [52, 56, 60]) template.writeUInt32LE(ALL, algorithms);
  return Buffer.concat([info, attribute(XFRMA.TMPL, template)]);
}

function newSourcePolicy(policy: SourcePolicy): Buffer {
  const info = Buffer.alloc(POLICY_SIZE);
  const blocks = policy.source === undefined && policy.mark === undefined;
  selectorOf(policy).copy(info);
  unlimited(info, SELECTOR_SIZE);
  info.writeUInt32LE(blocks ? SOURCE_PRIORITY.block : SOURCE_PRIORITY.admit, 152);
  info.writeUInt8(blocks ? POLICY.block : POLICY.allow, 161);
  return Buffer.concat([info, ...markOf(policy)]);
}

function markOf({ mark }: SourcePolicy): Buffer[] {
  return mark === undefined ? [] : [attribute(XFRMA.MARK, Buffer.concat([u32(mark), u32(ALL)]))];
}

function policyId(policy: IpsecOp & { op: 'del-policy' }): Buffer {
  const id = Buffer.alloc(64);
  selectorOf(policy).copy(id);
  id.writeUInt8(POLICY[policy.direction], 60);
  return id;
}

/** struct xfrm_selector: UDP to one port, from `source` or from anywhere. */
function selectorOf({
  port,
  isIpv6,
  source,
}: {
  port: number;
  isIpv6?: boolean;
  source?: string;
}): Buffer {
  const selector = Buffer.alloc(SELECTOR_SIZE);
  if (source) selector.writeUInt8(8 * ipBytes(source).copy(selector, 16), 43);
  selector.writeUInt16BE(port, 32);
  selector.writeUInt16BE(0xffff, 34);
  selector.writeUInt16LE(familyOf(isIpv6), 40);
  selector.writeUInt8(IPPROTO_UDP, 44);
  return selector;
}

function familyOf(isIpv6 = false): number {
  return isIpv6 ? AF_INET6 : AF_INET;
}

/** struct xfrm_lifetime_cfg: any number of bytes and packets, and for ever. */
function unlimited(info: Buffer, at: number): void {
  info.fill(0xff, at, at + 32);
}

/** In words, without the key. */
export function describeIpsec(op: IpsecOp): string {
  if ('spi' in op) return `${op.op} ${op.destination} ${op.spi.toString(16)}`;
  return `${op.op} ${'direction' in op ? op.direction : (op.source ?? 'any')} ${op.port}`;
}
