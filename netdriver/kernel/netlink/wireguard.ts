import { append } from '../../../common/base/group-by.ts';
import type { WireguardOp, WireguardState } from '../encryption.ts';
import { AF_INET, AF_INET6 } from './constants.ts';
import { header } from './generic.ts';
import {
  attribute,
  decodeAttributes,
  decodeList,
  ipBytes,
  ipText,
  type NetlinkRequest,
  NLM_F_DUMP,
  nested,
  socketAddress,
  text,
  u8,
  u16le,
  u32,
} from './message.ts';

/** Numbers of linux/wireguard.h. */
const GET_DEVICE = 0;
const SET_DEVICE = 1;
const DEVICE = { IFNAME: 2, PRIVATE_KEY: 3, PUBLIC_KEY: 4, LISTEN_PORT: 6, PEERS: 8 } as const;
const PEER = {
  PUBLIC_KEY: 1,
  FLAGS: 3,
  ENDPOINT: 4,
  KEEPALIVE: 5,
  HANDSHAKE: 6,
  ALLOWEDIPS: 9,
} as const;
const ALLOWED = { FAMILY: 1, IPADDR: 2, CIDR_MASK: 3 } as const;
const REMOVE_ME = 1;
const REPLACE_ALLOWEDIPS = 2;
/** Seconds between signs of life, the most there can be. The first one is sent at once. */
const KEEPALIVE = 0xffff;

export function dumpDevice(family: number, device: string): NetlinkRequest {
  const body = Buffer.concat([header(GET_DEVICE), attribute(DEVICE.IFNAME, text(device))]);
  return { type: family, flags: NLM_F_DUMP, body };
}

/** Of all replies to a dump. A peer can be in two, the second with what had no room in the first. */
export function decodeDevice(bodies: readonly Buffer[]): WireguardState {
  const parts = bodies.map((body) => decodeAttributes(body.subarray(4)));
  const own = parts[0] ?? new Map<number, Buffer>();
  const peers = new Map<string, Buffer[]>();
  for (const data of parts.flatMap((part) => decodeList(part.get(DEVICE.PEERS)))) {
    const key = keyText(decodeAttributes(data).get(PEER.PUBLIC_KEY));
    append(peers, key, data);
  }
  return {
    key: keyText(own.get(DEVICE.PUBLIC_KEY)),
    port: own.get(DEVICE.LISTEN_PORT)?.readUInt16LE(0) ?? 0,
    peers: Array.from(peers, ([key, pieces]) => {
      const peer = decodeAttributes(Buffer.concat(pieces));
      const [allowed] = decodeList(peer.get(PEER.ALLOWEDIPS));
      const ip = allowed && decodeAttributes(allowed).get(ALLOWED.IPADDR);
      const agreedAt = millisecondsOf(peer.get(PEER.HANDSHAKE));
      return { key, address: ip ? ipText(ip) : '', agreedAt };
    }),
  };
}

/** Of a struct __kernel_timespec: seconds and nanoseconds. */
function millisecondsOf(time: Buffer = Buffer.alloc(16)): number {
  return Number(time.readBigInt64LE(0) * 1000n + time.readBigInt64LE(8) / 1_000_000n);
}

export function wireguardRequest(family: number, device: string, op: WireguardOp): NetlinkRequest {
  const body = [header(SET_DEVICE), attribute(DEVICE.IFNAME, text(device)), ...attributesOf(op)];
  return { type: family, flags: 0, body: Buffer.concat(body) };
}

function attributesOf(op: WireguardOp): Buffer[] {
  switch (op.op) {
    case 'set-identity':
      return [
        attribute(DEVICE.PRIVATE_KEY, op.privateKey),
        attribute(DEVICE.LISTEN_PORT, u16le(op.port)),
      ];
    case 'set-peer':
      return [
        peerAttribute(op.key, REPLACE_ALLOWEDIPS, [
          attribute(PEER.ENDPOINT, socketAddress(op.address, op.port)),
          ...(op.greets ? [attribute(PEER.KEEPALIVE, u16le(KEEPALIVE))] : []),
          nested(PEER.ALLOWEDIPS, nested(0, ...onlyAddress(op.address))),
        ]),
      ];
    case 'del-peer':
      return [peerAttribute(op.key, REMOVE_ME, [])];
  }
}

function peerAttribute(key: string, flags: number, more: readonly Buffer[]): Buffer {
  const publicKey = attribute(PEER.PUBLIC_KEY, Buffer.from(key, 'base64'));
  return nested(DEVICE.PEERS, nested(0, publicKey, attribute(PEER.FLAGS, u32(flags)), ...more));
}

function onlyAddress(address: string): Buffer[] {
  const ip = ipBytes(address);
  return [
    attribute(ALLOWED.FAMILY, u16le(familyOf(ip))),
    attribute(ALLOWED.IPADDR, ip),
    attribute(ALLOWED.CIDR_MASK, u8(ip.length * 8)),
  ];
}

const familyOf = (ip: Buffer): number => (ip.length === 4 ? AF_INET : AF_INET6);

const keyText = (key: Buffer | undefined): string => key?.toString('base64') ?? '';

/** In words, without the private key. */
export function describeWireguard(device: string, op: WireguardOp): string {
  const subject = op.op === 'set-identity' ? `port ${op.port}` : op.key;
  return `${op.op} ${subject} on ${device}`;
}
