import ipaddr from 'ipaddr.js';
import { formatIpv6 } from '../../../common/net/cidr.ts';
import { AF_INET, AF_INET6 } from './constants.ts';

/**
 * The wire form of netlink(7): messages of a header, a fixed part and attributes, all in the
 * byte order of the machine. Node runs on little-endian machines only, so that is written out.
 */
const HEADER_SIZE = 16;
const NLA_F_NESTED = 0x8000;
const NLA_TYPE_MASK = 0x3fff;

const NLM_F_REQUEST = 0x1;
export const NLM_F_ACK = 0x4;
export const NLM_F_REPLACE = 0x100;
export const NLM_F_EXCL = 0x200;
export const NLM_F_CREATE = 0x400;
export const NLM_F_APPEND = 0x800;
export const NLM_F_DUMP = 0x300;
/** In an answer: what is listed changed meanwhile, and the list may fit neither state. */
export const NLM_F_DUMP_INTR = 0x10;

export const NLMSG_ERROR = 2;
export const NLMSG_DONE = 3;

export interface NetlinkRequest {
  readonly type: number;
  readonly flags: number;
  /** The fixed part and the attributes. */
  readonly body: Buffer;
}

export interface NetlinkReply {
  readonly type: number;
  readonly flags: number;
  readonly seq: number;
  readonly body: Buffer;
}

export function encodeMessage(request: NetlinkRequest, seq: number): Buffer {
  const header = Buffer.allocUnsafe(HEADER_SIZE);
  header.writeUInt32LE(HEADER_SIZE + request.body.length, 0);
  header.writeUInt16LE(request.type, 4);
  header.writeUInt16LE(NLM_F_REQUEST | request.flags, 6);
  header.writeUInt32LE(seq, 8);
  header.writeUInt32LE(0, 12);
  return Buffer.concat([header, request.body]);
}

export function decodeMessages(data: Buffer): NetlinkReply[] {
  const messages: NetlinkReply[] = [];
  for (let at = 0; at + HEADER_SIZE <= data.length; ) {
    const size = data.readUInt32LE(at);
    if (size < HEADER_SIZE) break;
    messages.push({
      type: data.readUInt16LE(at + 4),
      flags: data.readUInt16LE(at + 6),
      seq: data.readUInt32LE(at + 8),
      body: data.subarray(at + HEADER_SIZE, at + size),
    });
    at += align(size);
  }
  return messages;
}

export function attribute(type: number, payload: Buffer): Buffer {
  // From the pool: a buffer of its own costs more than all the rest of the encoding.
  const result = Buffer.allocUnsafe(align(4 + payload.length));
  result.writeUInt32LE(0, result.length - 4);
  result.writeUInt16LE(4 + payload.length, 0);
  result.writeUInt16LE(type, 2);
  result.set(payload, 4);
  return result;
}

export function nested(type: number, ...attributes: Buffer[]): Buffer {
  const payload = attributes.length === 1 ? (attributes[0] as Buffer) : Buffer.concat(attributes);
  return attribute(type | NLA_F_NESTED, payload);
}

/** Payloads by the type of their attribute. */
export type Attributes = Pick<ReadonlyMap<number, Buffer>, 'get' | 'has'>;

/** An attribute is looked up on demand: a device has a hundred, of which a dozen matter. */
export function decodeAttributes(data: Buffer): Attributes {
  return {
    has: (type) => offsetOf(data, type) >= 0,
    get(type) {
      const at = offsetOf(data, type);
      return at < 0 ? undefined : payloadAt(data, at);
    },
  };
}

/** -1 without one. Reads the bytes itself, because the argument checks of `readUInt16LE` cost more than that. */
function offsetOf(data: Buffer, type: number): number {
  for (let at = 0, size = 0; at + 4 <= data.length; at += align(size)) {
    size = (data[at] as number) | ((data[at + 1] as number) << 8);
    if (size < 4) break;
    const found = (data[at + 2] as number) | ((data[at + 3] as number) << 8);
    if ((found & NLA_TYPE_MASK) === type) return at;
  }
  return -1;
}

/** The payloads of attributes that all have one type. */
export function decodeList(data: Buffer | undefined): Buffer[] {
  return data ? offsetsIn(data).map((at) => payloadAt(data, at)) : [];
}

function offsetsIn(data: Buffer): number[] {
  const offsets: number[] = [];
  for (let at = 0; at + 4 <= data.length; ) {
    const size = data.readUInt16LE(at);
    if (size < 4) break;
    offsets.push(at);
    at += align(size);
  }
  return offsets;
}

function payloadAt(data: Buffer, at: number): Buffer {
  return data.subarray(at + 4, at + data.readUInt16LE(at));
}

export function u8(value: number): Buffer {
  return Buffer.from([value]);
}

export function u16be(value: number): Buffer {
  return Buffer.from([value >> 8, value & 0xff]);
}

export function u16le(value: number): Buffer {
  return Buffer.from([value & 0xff, value >> 8]);
}

export function u32(value: number): Buffer {
  const result = Buffer.allocUnsafe(4);
  result.writeUInt32LE(value >>> 0);
  return result;
}

export function u32be(value: number): Buffer {
  const result = Buffer.allocUnsafe(4);
  result.writeUInt32BE(value >>> 0);
  return result;
}

export function text(value: string): Buffer {
  return Buffer.from(`${value}\0`);
}

export function decodeText(data: Buffer | undefined): string {
  return data ? data.toString('utf8').replace(/\0+$/, '') : '';
}

export function macBytes(mac: string): Buffer {
  return Buffer.from(mac.replaceAll(':', ''), 'hex');
}

export function macText(bytes: Buffer): string {
  return bytes.toString('hex').replace(/(..)(?=.)/g, '$1:');
}

/** Of both families. */
export function ipBytes(ip: string): Buffer {
  return Buffer.from(ip.includes(':') ? ipaddr.parse(ip).toByteArray() : ip.split('.').map(Number));
}

export function ipText(bytes: Buffer): string {
  if (bytes.length === 4) return bytes.join('.');
  return formatIpv6(bytes.toString('hex'));
}

/** An IPv6 link-local or multicast address. */
export function isLinkScoped(ip: Buffer | undefined): boolean {
  return ip?.length === 16 && ip.readUInt8(0) >= 0xfe;
}

function align(size: number): number {
  return (size + 3) & ~3;
}

/** struct sockaddr_in, or sockaddr_in6 */
export function socketAddress(address: string, port: number): Buffer {
  const ip = ipBytes(address);
  const [family, before, after] = ip.length === 4 ? [AF_INET, 0, 8] : [AF_INET6, 4, 4];
  return Buffer.concat([
    Buffer.from([family, 0]),
    u16be(port),
    Buffer.alloc(before),
    ip,
    Buffer.alloc(after),
  ]);
}
