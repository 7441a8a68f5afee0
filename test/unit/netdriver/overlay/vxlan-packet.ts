import { macOf } from '../../../../netdriver/base/ipv4.ts';
import { ipBytes, macBytes } from '../../../../netdriver/kernel/netlink/message.ts';

const EVERYBODY = 'ff:ff:ff:ff:ff:ff';

/** An Ethernet frame as a stranger could send it to a node, in a packet of VXLAN. */
export function inVxlan(vni: number, frame: Buffer): Buffer {
  const vxlan = Buffer.from('0800000000000000', 'hex');
  vxlan.writeUIntBE(vni, 4, 3);
  return Buffer.concat([vxlan, frame]);
}

/** A datagram inside of a VXLAN packet. */
export function vxlanPacket(inner: Parameters<typeof datagramFrame>[0] & { vni: number }): Buffer {
  return inVxlan(inner.vni, datagramFrame(inner));
}

export function datagramFrame(inner: {
  source: string;
  destination: string;
  /** Of the destination. */
  mac: string;
  port: number;
  text: string;
}): Buffer {
  const text = Buffer.from(inner.text);
  const udp = Buffer.alloc(8);
  udp.writeUInt16BE(inner.port, 0);
  udp.writeUInt16BE(inner.port, 2);
  udp.writeUInt16BE(udp.length + text.length, 4);
  const ip = Buffer.from('450000000000000040110000', 'hex');
  ip.writeUInt16BE(20 + udp.length + text.length, 2);
  const header = Buffer.concat([ip, ipBytes(inner.source), ipBytes(inner.destination)]);
  header.writeUInt16BE(checksumOf(header), 10);
  const ethernet = Buffer.concat([macBytes(inner.mac), macBytes(macOf(inner.source))]);
  return Buffer.concat([ethernet, Buffer.from([8, 0]), header, udp, text]);
}

/** An answer of ARP to everybody: `ip` is at `mac`. */
export function arpFrame({ ip, mac }: { ip: string; mac: string }): Buffer {
  const [everybody, own] = [macBytes(EVERYBODY), macBytes(mac)];
  const arp = Buffer.from('0806' + '0001' + '0800' + '0604' + '0002', 'hex');
  return Buffer.concat([everybody, own, arp, own, ipBytes(ip), everybody, ipBytes(ip)]);
}

/** The same of IPv6: a neighbour advertisement that overrides what was known. */
export function advertisementFrame({ ip, mac }: { ip: string; mac: string }): Buffer {
  const all = ipBytes('ff02::1');
  const advice = Buffer.from('8800' + '0000' + '20000000', 'hex');
  const option = Buffer.concat([Buffer.from([2, 1]), macBytes(mac)]);
  const icmp = Buffer.concat([advice, ipBytes(ip), option]);
  const pseudo = Buffer.concat([
    ipBytes(ip),
    all,
    Buffer.from([0, 0, 0, icmp.length, 0, 0, 0, 58]),
  ]);
  icmp.writeUInt16BE(checksumOf(Buffer.concat([pseudo, icmp])), 2);
  const header = Buffer.from([0x60, 0, 0, 0, 0, icmp.length, 58, 255]);
  const ethernet = Buffer.concat([macBytes('33:33:00:00:00:01'), macBytes(mac)]);
  return Buffer.concat([ethernet, Buffer.from('86dd', 'hex'), header, ipBytes(ip), all, icmp]);
}

/** Of the internet, with the field for it zero; the length is even. */
function checksumOf(header: Buffer): number {
  let sum = 0;
  for (let at = 0; at < header.length; at += 2) sum += header.readUInt16BE(at);
  while (sum > 0xffff) sum = (sum & 0xffff) + (sum >>> 16);
  return ~sum & 0xffff;
}
