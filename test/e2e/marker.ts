// A harmless datagram in VXLAN, which shows whether a sender can reach into an overlay.
import { macOf } from '../../netdriver/base/ipv4.ts';
import { vxlanPacket } from '../unit/netdriver/overlay/vxlan-packet.ts';
import { type Lab, lines, mustSucceed } from './lab.ts';

const PORT = 9_999;
const VNI_OPTION = 'com.docker.network.driver.overlay.vxlanid_list';
const SEND = `const [, hex, to, from] = process.argv, s = require('dgram').createSocket('udp4');
  s.bind(0, from, () => s.send(Buffer.from(hex, 'hex'), 4789, to, () => s.close()));`;
const LISTEN = `require('dgram').createSocket('udp4').on('message', (m) => console.log(String(m)))
  .bind(${PORT}, () => console.log('listening'));`;

/** Listens in the namespace of a container on `host` that is attached to `network`; by default, of the newest. */
export async function markerTarget(lab: Lab, host: string, network: string, name?: string) {
  const [id = ''] = name ? [name] : lines(await lab.swarmctl(host, 'ps', '-q'));
  const [container] = JSON.parse(await lab.swarmctl(host, 'inspect', id));
  const [{ Options }] = JSON.parse(await lab.swarmctl(lab.manager, 'network', 'inspect', network));
  const destination: string = container.NetworkSettings.Networks[network].IPAddress;
  const source = destination.replace(/\d+$/, '250');
  const inner = { vni: Number(Options[VNI_OPTION]), source, destination, mac: macOf(destination) };
  const enter = ['nsenter', '-n', '-t', String(container.State.Pid)];
  const listener = lab.talk(host, ...enter, process.execPath, '-e', LISTEN);
  return {
    listener,
    /** From a host, or from the lab's client, which is no member. `from` is one of its addresses. */
    async send(sender: string | undefined, text: string, to: string, from = '0.0.0.0') {
      const hex = vxlanPacket({ ...inner, port: PORT, text }).toString('hex');
      const command = [process.execPath, '-e', SEND, hex, to, from];
      mustSucceed(await (sender ? lab.tryExec(sender, ...command) : lab.client(...command)), [
        text,
      ]);
    },
  };
}
