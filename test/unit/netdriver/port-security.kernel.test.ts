import assert from 'node:assert/strict';
import { createSocket, type Socket } from 'node:dgram';
import { after, before, describe, test } from 'node:test';
import { macOf } from '../../../netdriver/base/ipv4.ts';
import { containerNetns, overlayNetns } from '../../../netdriver/base/names.ts';
import type { SandboxState } from '../../../netdriver/base/types.ts';
import { eventually } from '../../support/eventually.ts';
import { sendFrames } from './overlay/capture.ts';
import { advertisementFrame, arpFrame, datagramFrame, inVxlan } from './overlay/vxlan-packet.ts';
import { attachment, endpointConfig, overlayNetwork, sandboxConfig } from './support/builders.ts';
import { inside, Laboratory, noRoot, type TestHost } from './support/hosts.ts';
import { ask, greet } from './support/sockets.ts';

const VNI = 4097;
const [CLIENT, LIAR, ROUTER, TASK, VIRTUAL] = [5, 6, 7, 3, 50].map((n) => `10.0.1.${n}`) as [
  string,
  string,
  string,
  string,
  string,
];
const twin = (ip: string) => `fd00:1::${Number(ip.split('.')[3]).toString(16)}`;

/**
 * What a sender at `mac` could say to have what goes to others: false answers for neighbours, and a packet
 * that seems to come from them. The last one is true, and heard when all before it were.
 */
const lies = (own: string, text: string) => {
  const mac = macOf(own);
  const victims = [TASK, CLIENT];
  const datagram = { destination: CLIENT, mac: macOf(CLIENT), port: 9, text };
  return [
    ...victims.map((ip) => arpFrame({ ip, mac })),
    ...victims.map((ip) => advertisementFrame({ ip: twin(ip), mac })),
    ...victims.map((ip) => arpFrame({ ip: VIRTUAL, mac: macOf(ip) })),
    ...victims.map((source) => datagramFrame({ ...datagram, source, text: 'a lie' })),
    datagramFrame({ ...datagram, source: own }),
  ];
};

describe('who has an address on an overlay', { skip: noRoot }, () => {
  const ipv6 = { subnet: 'fd00:1::/64', gateway: 'fd00:1::1' };
  const subnet = { subnet: '10.0.1.0/24', gateway: '10.0.1.1', vni: VNI, ipv6 };
  const network = overlayNetwork('back', { subnets: [subnet] });
  const [client, liar, task] = ['client', 'liar', 'task'].map((name) => sandboxConfig(name)) as [
    ReturnType<typeof sandboxConfig>,
    ReturnType<typeof sandboxConfig>,
    ReturnType<typeof sandboxConfig>,
  ];
  const router = sandboxConfig('router', { configuresNetwork: true });
  const netnsOf = (one: { containerId: string }) => containerNetns(one.containerId);
  const heard: string[] = [];
  let lab: Laboratory;
  let [a, b] = [] as unknown as [TestHost, TestHost];
  let listener: Socket;

  before(async () => {
    lab = new Laboratory(2);
    await lab.start();
    [a, b] = lab.hosts as [TestHost, TestHost];
    for (const { driver, index } of lab.hosts) {
      await driver.setNodeAttachments([attachment(network, `10.0.1.${10 + index}/24`)]);
    }
    for (const [host, config, ip] of [
      [a, client, CLIENT],
      [a, liar, LIAR],
      [a, router, ROUTER],
      [b, task, TASK],
    ] as const) {
      await host.driver.createSandbox(config);
      const endpoint = endpointConfig(config.containerName, network, `${ip}/24`);
      await host.driver.connect(config.containerId, endpoint);
      await greet(host.kernel, netnsOf(config), 80, config.containerName, '::');
    }
    const where = { protocol: 'udp', address: '0.0.0.0', port: 9 } as const;
    const { fd } = a.kernel.openSocket(netnsOf(client), where);
    listener = createSocket('udp4').on('message', (data) => heard.push(data.toString()));
    await new Promise<void>((resolve) => listener.bind({ fd }, resolve));
    await everybodyAnswers();
  });
  after(async () => {
    listener?.close();
    await lab.remove();
  });

  const everybodyAnswers = () =>
    eventually(async () => {
      for (const ip of [TASK, twin(TASK)]) {
        assert.match(await ask(a.kernel, netnsOf(client), ip, 80), /^task /);
        assert.match(await ask(a.kernel, netnsOf(router), ip, 80), /^task /);
      }
      for (const ip of [CLIENT, twin(CLIENT)]) {
        assert.match(await ask(a.kernel, netnsOf(router), ip, 80), /^client /);
        assert.match(await ask(b.kernel, netnsOf(task), ip, 80), /^client /);
      }
    });

  /** What the containers and the bridge of the first host know of the others. */
  const beliefs = () => {
    const neighbours = [client, router].map((one) => inside(a.kernel, netnsOf(one), 'ip', 'neigh'));
    const forwarding = inside(a.kernel, overlayNetns(network.id), 'bridge', 'fdb', 'show');
    const macs = [TASK, CLIENT, LIAR, ROUTER].map(macOf);
    return [
      ...neighbours
        .flatMap((text) => text.split('\n').sort())
        .map((row) => row.replace(/(lladdr \S+).*$/, '$1')),
      ...forwarding
        .split('\n')
        .filter((row) => macs.some((mac) => row.startsWith(mac)))
        .sort(),
    ];
  };

  const changesNothing = async (text: string, say: () => void) => {
    const known = beliefs();
    heard.length = 0;
    await eventually(() => {
      say();
      assert.ok(heard.includes(text), `${text} was not heard`);
    });
    assert.deepEqual(beliefs(), known);
    await everybodyAnswers();
  };

  test('cannot be changed by a non-member that reaches the VXLAN port', async () => {
    const { fd } = lab.client.openSocket('', { protocol: 'udp', address: '0.0.0.0', port: 0 });
    const stranger = createSocket('udp4');
    await new Promise<void>((resolve) => stranger.bind({ fd }, resolve));
    await changesNothing('from outside', () => {
      for (const frame of lies('10.0.1.99', 'from outside')) {
        stranger.send(inVxlan(VNI, frame), 4789, a.ip);
      }
    });
    stranger.close();
  });

  test('cannot be changed by another container', async () => {
    const path = a.kernel.netnsPath(netnsOf(liar));
    await changesNothing('from beside', () => sendFrames(path, 'eth0', lies(LIAR, 'from beside')));
    assert.ok(!heard.includes('a lie'), 'a packet of another’s address was heard');
  });

  test('may be changed by a container that configures its network', async () => {
    inside(a.kernel, netnsOf(router), 'ip', 'address', 'add', `${VIRTUAL}/24`, 'dev', 'eth0');
    assert.match(await ask(a.kernel, netnsOf(client), VIRTUAL, 80), /^router /);
  });

  const liesAgain = () =>
    changesNothing('once more', () =>
      sendFrames(a.kernel.netnsPath(netnsOf(liar)), 'eth0', lies(LIAR, 'once more')),
    );
  const removeRules = () => inside(a.kernel, overlayNetns(network.id), 'nft', 'flush', 'ruleset');

  test('is guarded again after others removed the rules', async () => {
    removeRules();
    await eventually(() => assert.deepEqual(a.repairs, ['nftables']));
    await liesAgain();
  });

  test('is guarded by a daemon that takes over what an earlier version made', async () => {
    const states = [client, liar, router].flatMap((one) => a.driver.sandbox(one.containerId) ?? []);
    await a.driver.stop();
    removeRules();
    a.repairs.length = 0;
    a.driver = a.renew();
    await a.driver.start(JSON.parse(JSON.stringify(states)) as SandboxState[]);
    await a.driver.joinSwarm(a.identity);
    await a.driver.setNodeAttachments([attachment(network, '10.0.1.11/24')]);
    const hasRules = () => a.kernel.nftTable(overlayNetns(network.id), 'bridge swarm');
    await eventually(async () => assert.notEqual(await hasRules(), undefined));
    await liesAgain();
    assert.deepEqual(a.repairs, []);
  });
});
