import { AF_INET, AF_INET6, RTA, RTM } from '../netlink/constants.ts';
import { decodeLink, dumps } from '../netlink/dumps.ts';
import {
  attribute,
  decodeAttributes,
  ipBytes,
  ipText,
  NLM_F_ACK,
  u8,
  u16be,
} from '../netlink/message.ts';
import { NetlinkSocket } from '../netlink/socket.ts';
import type { Flow, NextHop } from '../types.ts';

const HEADER_SIZE = 12;
const UDP = 17;

/** A kernel route lookup in the current namespace. */
export function nextHop(address: string, flow?: Flow): NextHop {
  const header = Buffer.alloc(HEADER_SIZE);
  const bytes = ipBytes(address);
  header.writeUInt8(bytes.length === 4 ? AF_INET : AF_INET6, 0);
  header.writeUInt8(bytes.length * 8, 1);
  const attributes = flow
    ? [
        attribute(RTA.SRC, ipBytes(flow.source)),
        attribute(RTA.IP_PROTO, u8(UDP)),
        attribute(RTA.DPORT, u16be(flow.port)),
      ]
    : [];
  if (flow) header.writeUInt8(bytes.length * 8, 2);
  const body = Buffer.concat([header, attribute(RTA.DST, bytes), ...attributes]);
  const socket = new NetlinkSocket();
  try {
    const question = { type: RTM.GETROUTE, flags: NLM_F_ACK, body };
    const answer = socket.ask(question, `a route to ${address}`);
    const route = decodeAttributes(answer.body.subarray(HEADER_SIZE));
    const index = route.get(RTA.OIF)?.readUInt32LE();
    const links = socket.dump(dumps.links, 'listing links').map(decodeLink);
    const [via, source] = [route.get(RTA.GATEWAY), route.get(RTA.PREFSRC)];
    return {
      dev: links.find((link) => link.index === index)?.name ?? '',
      via: via && ipText(via),
      source: source ? ipText(source) : '',
    };
  } finally {
    socket.close();
  }
}
