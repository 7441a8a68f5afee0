import { macOf } from '../../../../netdriver/base/ipv4.ts';
import type { Kernel, Netns } from '../../../../netdriver/kernel/types.ts';
import { vxlanPacket } from '../overlay/vxlan-packet.ts';
import { udpSocket } from './sockets.ts';

const PORT = 83;
interface Place {
  readonly kernel: Kernel;
  readonly netns: Netns;
}

/** Harmless datagrams in VXLAN, for the container with 10.0.1.4 on the tests' overlay. */
export async function listenForMarkers(place: Place) {
  const heard = new Set<string>();
  const socket = await udpSocket(place, '10.0.1.4', PORT);
  socket.on('message', (data) => heard.add(data.toString())).unref();
  return heard;
}

export async function sendMarker(from: Place, node: string, text: string): Promise<void> {
  const socket = await udpSocket(from, node);
  const inner = { source: '10.0.1.3', destination: '10.0.1.4', mac: macOf('10.0.1.4') };
  const packet = vxlanPacket({ vni: 4097, ...inner, port: PORT, text });
  await new Promise((resolve) => socket.send(packet, 4789, node, resolve));
  socket.close();
}
