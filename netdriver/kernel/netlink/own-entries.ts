import type { LinkOp, Netns } from '../types.ts';
import { AF_BRIDGE, IFA, NDA, NUD_PERMANENT, RTA, RTM } from './constants.ts';
import { decodeAttributes, ipBytes, isLinkScoped, macBytes, type NetlinkReply } from './message.ts';

const DELETED = 'deleted';

/**
 * Recognizes the notifications of our own neighbours, FDB entries, host routes and VIPs. There is one of these
 * per endpoint or service, so a drift check after each change would cost time in proportion to the network. The
 * kernel does not name the sender of most, so a notification is ours if it matches our latest write of its key.
 */
export class OwnEntries {
  #recent = new Map<string, string>();
  #older = new Map<string, string>();

  /** Call before the operation is sent. */
  add(netns: Netns, op: LinkOp): void {
    const entry = entryOf(op);
    if (entry) this.#recent.set(`${netns} ${entry[0]}`, entry[1]);
  }

  /** Call after reading the notifications. A write is kept for two reads, as one may still be under way. */
  expire(): void {
    if (this.#recent.size + this.#older.size === 0) return;
    [this.#older, this.#recent] = [this.#recent, new Map()];
  }

  /** Whether a notification of a link, address, route or rule is ours, or no drift. */
  explainsRoute(netns: Netns, { type, body }: NetlinkReply): boolean {
    const isRoute = type === RTM.NEWROUTE || type === RTM.DELROUTE;
    if (!isRoute && type !== RTM.NEWADDR && type !== RTM.DELADDR) return false;
    const attributes = decodeAttributes(body.subarray(isRoute ? 12 : 8));
    const ip = attributes.get(isRoute ? RTA.DST : IFA.ADDRESS);
    const isNew = type === RTM.NEWROUTE || type === RTM.NEWADDR;
    // The kernel gives each veth these, up to seconds after it comes up. No plan objects to them.
    if (isNew && isLinkScoped(ip)) return true;
    if (!ip || body.readUInt8(1) !== ip.length * 8) return false;
    const via = isRoute ? attributes.get(RTA.GATEWAY) : undefined;
    return this.#wrote(netns, `host ${hex(ip)}`) === (isNew ? hex(via) : DELETED);
  }

  /** Whether a notification of a neighbour or FDB entry is ours, or of an entry that we never set. */
  explainsPeer(netns: Netns, { type, body }: NetlinkReply): boolean {
    if (type !== RTM.NEWNEIGH && type !== RTM.DELNEIGH) return true;
    const attributes = decodeAttributes(body.subarray(12));
    const [ip, mac] = [attributes.get(NDA.DST), attributes.get(NDA.LLADDR)];
    const isFdb = body.readUInt8(0) === AF_BRIDGE;
    // A deleted neighbour's former state is not reported.
    const isDynamic = (body.readUInt16LE(8) & NUD_PERMANENT) === 0;
    if (!ip || (isDynamic && (isFdb || type === RTM.NEWNEIGH))) return true;
    // Link-local and multicast neighbours go with each veth.
    if (!isFdb && isLinkScoped(ip)) return true;
    const [key, value] = isFdb ? [`fdb ${hex(mac)}`, hex(ip)] : [`neighbour ${hex(ip)}`, hex(mac)];
    const wrote = this.#wrote(netns, key);
    if (type === RTM.NEWNEIGH) return wrote === value;
    // Replacing an FDB entry also reports the deletion of its old VTEP.
    return wrote === DELETED || (isFdb && wrote !== undefined && wrote !== value);
  }

  #wrote(netns: Netns, key: string): string | undefined {
    return this.#recent.get(`${netns} ${key}`) ?? this.#older.get(`${netns} ${key}`);
  }
}

function entryOf(op: LinkOp): [key: string, value: string] | undefined {
  switch (op.op) {
    case 'set-neighbour':
      return [`neighbour ${hex(ipBytes(op.ip))}`, hex(macBytes(op.mac))];
    case 'del-neighbour':
      return [`neighbour ${hex(ipBytes(op.ip))}`, DELETED];
    case 'set-fdb':
      return [`fdb ${hex(macBytes(op.mac))}`, hex(ipBytes(op.vtep))];
    case 'del-fdb':
      return [`fdb ${hex(macBytes(op.mac))}`, DELETED];
    case 'set-route':
      return hostEntry(op.to, op.via ? hex(ipBytes(op.via)) : '');
    case 'del-route':
      return hostEntry(op.to, DELETED);
    case 'add-address':
      return hostEntry(op.address, '');
    case 'del-address':
      return hostEntry(op.address, DELETED);
    default:
      return undefined;
  }
}

/** Undefined unless `cidr` is a single address. */
function hostEntry(cidr: string, value: string): [string, string] | undefined {
  const [ip = '', length] = cidr.split('/');
  const isHost = length === (ip.includes(':') ? '128' : '32');
  return isHost ? [`host ${hex(ipBytes(ip))}`, value] : undefined;
}

function hex(bytes: Buffer | undefined): string {
  return bytes?.toString('hex') ?? '';
}
