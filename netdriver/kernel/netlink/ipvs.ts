import type { IpvsOp, IpvsService } from '../types.ts';
import { AF_INET, AF_INET6 } from './constants.ts';
import { header } from './generic.ts';
import {
  type Attributes,
  attribute,
  decodeAttributes,
  ipBytes,
  ipText,
  type NetlinkRequest,
  NLM_F_DUMP,
  nested,
  text,
  u16be,
  u16le,
  u32,
} from './message.ts';

/** Numbers of linux/ip_vs.h. */
const COMMAND = {
  NEW_SERVICE: 1,
  DEL_SERVICE: 3,
  GET_SERVICE: 4,
  NEW_DEST: 5,
  SET_DEST: 6,
  DEL_DEST: 7,
  GET_DEST: 8,
  SET_CONFIG: 12,
} as const;
const PART = { SERVICE: 1, DEST: 2, TIMEOUT_TCP: 4 } as const;
const SERVICE = { AF: 1, FWMARK: 5, SCHED_NAME: 6, FLAGS: 7, TIMEOUT: 8, NETMASK: 9 } as const;
const DEST = { ADDR: 1, PORT: 2, FWD_METHOD: 3, WEIGHT: 4, U_THRESH: 5, L_THRESH: 6 } as const;
/** Rewrites the destination, as address translation does. */
const MASQUERADE = 0;
/** In turn, each as often as its weight says. */
const SCHEDULER = 'wrr';
/** union nf_inet_addr */
const ADDRESS_SIZE = 16;

type Key = Pick<IpvsService, 'mark' | 'isIpv6'>;

export function dumpServices(family: number): NetlinkRequest {
  return { type: family, flags: NLM_F_DUMP, body: header(COMMAND.GET_SERVICE) };
}

/** Undefined for one that is chosen by address: that is none of ours. */
export function decodeService(body: Buffer): Key | undefined {
  const service = partOf(body, PART.SERVICE);
  const mark = service.get(SERVICE.FWMARK)?.readUInt32LE(0);
  return mark ? { mark, isIpv6: service.get(SERVICE.AF)?.readUInt16LE(0) === AF_INET6 } : undefined;
}

export function dumpDestinations(family: number, service: Key): NetlinkRequest {
  const body = Buffer.concat([header(COMMAND.GET_DEST), serviceAttribute(service)]);
  return { type: family, flags: NLM_F_DUMP, body };
}

export function decodeDestination(
  body: Buffer,
  { isIpv6 }: Key,
): [address: string, weight: number] {
  const destination = partOf(body, PART.DEST);
  const address = destination.get(DEST.ADDR) ?? Buffer.alloc(ADDRESS_SIZE);
  const weight = destination.get(DEST.WEIGHT)?.readUInt32LE(0) ?? 0;
  return [ipText(address.subarray(0, isIpv6 ? 16 : 4)), weight];
}

export function ipvsRequest(family: number, op: IpvsOp): NetlinkRequest {
  return { type: family, flags: 0, body: Buffer.concat(partsOf(op)) };
}

function partsOf(op: IpvsOp): Buffer[] {
  switch (op.op) {
    case 'add-service':
      return [
        header(COMMAND.NEW_SERVICE),
        serviceAttribute(
          op,
          attribute(SERVICE.SCHED_NAME, text(SCHEDULER)),
          attribute(SERVICE.FLAGS, Buffer.concat([u32(0), u32(0xffffffff)])),
          attribute(SERVICE.TIMEOUT, u32(0)),
          // For clients that stay with a destination, which these do not. It must be right nevertheless.
          attribute(SERVICE.NETMASK, u32(op.isIpv6 ? 128 : 0xffffffff)),
        ),
      ];
    case 'del-service':
      return [header(COMMAND.DEL_SERVICE), serviceAttribute(op)];
    case 'add-destination':
      return [header(COMMAND.NEW_DEST), ...destinationParts(op, op.weight)];
    case 'set-destination':
      return [header(COMMAND.SET_DEST), ...destinationParts(op, op.weight)];
    case 'del-destination':
      return [header(COMMAND.DEL_DEST), ...destinationParts(op, 0)];
    case 'set-timeout':
      return [header(COMMAND.SET_CONFIG), attribute(PART.TIMEOUT_TCP, u32(op.seconds))];
  }
}

function serviceAttribute({ mark, isIpv6 }: Key, ...more: readonly Buffer[]): Buffer {
  const family = attribute(SERVICE.AF, u16le(isIpv6 ? AF_INET6 : AF_INET));
  return nested(PART.SERVICE, family, attribute(SERVICE.FWMARK, u32(mark)), ...more);
}

function destinationParts(
  { mark, address }: { mark: number; address: string },
  weight: number,
): Buffer[] {
  const ip = ipBytes(address);
  return [
    serviceAttribute({ mark, isIpv6: ip.length === 16 }),
    nested(
      PART.DEST,
      attribute(DEST.ADDR, Buffer.concat([ip, Buffer.alloc(ADDRESS_SIZE - ip.length)])),
      // The one that the client asked for.
      attribute(DEST.PORT, u16be(0)),
      attribute(DEST.FWD_METHOD, u32(MASQUERADE)),
      attribute(DEST.WEIGHT, u32(weight)),
      attribute(DEST.U_THRESH, u32(0)),
      attribute(DEST.L_THRESH, u32(0)),
    ),
  ];
}

function partOf(body: Buffer, part: number): Attributes {
  return decodeAttributes(decodeAttributes(body.subarray(4)).get(part) ?? Buffer.alloc(0));
}

export function describeIpvs(op: IpvsOp): string {
  if (op.op === 'set-timeout') return `${op.op} ${op.seconds}`;
  const address = 'address' in op ? ` ${op.address}` : '';
  return `${op.op}${address} of mark ${op.mark} in IPVS`;
}
