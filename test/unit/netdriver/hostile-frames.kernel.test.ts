import assert from 'node:assert/strict';
import { createSocket, type Socket } from 'node:dgram';
import { after, before, describe, mock, test } from 'node:test';
import { type Logger, silentLogger } from '../../../common/log/logger.ts';
import { macOf } from '../../../netdriver/base/ipv4.ts';
import { containerNetns, overlayNetns } from '../../../netdriver/base/names.ts';
import { eventually } from '../../support/eventually.ts';
import fc from '../../support/fast-check.ts';
import { sendFrames } from './overlay/capture.ts';
import { arpFrame, inVxlan, vxlanPacket } from './overlay/vxlan-packet.ts';
import { attachment, endpointConfig, overlayNetwork, sandboxConfig } from './support/builders.ts';
import { damaged } from './support/damaged.ts';
import { inside, Laboratory, noRoot, type TestHost } from './support/hosts.ts';
import { ask, greet } from './support/sockets.ts';

/** How many packets of VXLAN a stranger sends. */
const MESSAGES = Number(process.env['VXLAN_MESSAGES'] ?? 10_000);
const AT_ONCE = 500;
const DATA_PATH_PORT = 4789;
const VNI = 4097;
const TASK = '10.0.1.3';
const CLIENT = '10.0.1.5';

describe('packets of VXLAN that a stranger sends', { skip: noRoot }, () => {
  const network = overlayNetwork('back');
  const [client, task] = [sandboxConfig('client'), sandboxConfig('web.1.taskone')];
  const [clientNetns, taskNetns] = [client, task].map((one) => containerNetns(one.containerId)) as [
    string,
    string,
  ];
  const datagram = { source: TASK, destination: CLIENT, mac: '02:42:0a:00:01:05', port: 9 };
  const valid = [
    vxlanPacket({ ...datagram, vni: VNI, text: 'hello' }),
    vxlanPacket({ ...datagram, vni: 77, text: 'of an unknown network' }),
    // False: they are where they are.
    ...[TASK, CLIENT].map((ip) => inVxlan(VNI, arpFrame({ ip, mac: '02:42:0a:00:01:63' }))),
  ];
  /** What the log of the hosts says of dropped frames. */
  const complaints: { network: string; frames: number; containerName?: string }[] = [];
  let lab: Laboratory;
  let [a, b] = [] as unknown as [TestHost, TestHost];
  let stranger: Socket;

  before(async () => {
    const warn = (details: (typeof complaints)[number]) => {
      if (details.frames) complaints.push(details);
    };
    const logger: Logger = Object.assign(Object.create(silentLogger), { warn });
    lab = new Laboratory(2, { logger });
    await lab.start();
    [a, b] = lab.hosts as [TestHost, TestHost];
    for (const host of lab.hosts) {
      await host.driver.setNodeAttachments([attachment(network, `10.0.1.${10 + host.index}/24`)]);
    }
    await a.driver.createSandbox(client);
    await a.driver.connect(client.containerId, endpointConfig('client', network, `${CLIENT}/24`));
    await b.driver.createSandbox(task);
    await b.driver.connect(task.containerId, endpointConfig('web', network, `${TASK}/24`));
    await greet(b.kernel, taskNetns, 80, 'web');
    await eventually(async () => assert.equal(await answer(), `web ${CLIENT}`));
    const init = { protocol: 'udp', address: '0.0.0.0', port: 0 } as const;
    const { fd } = lab.client.openSocket('', init);
    stranger = createSocket('udp4');
    await new Promise<void>((resolve) => stranger.bind({ fd }, resolve));
  });
  after(async () => {
    stranger?.close();
    await lab.remove();
  });

  const answer = () => ask(a.kernel, clientNetns, TASK, 80);
  const sendAll = (packets: readonly Buffer[]) =>
    Promise.all(
      packets.flatMap((packet) =>
        lab.hosts.map(
          ({ ip }) => new Promise((resolve) => stranger.send(packet, DATA_PATH_PORT, ip, resolve)),
        ),
      ),
    );

  /** Where the nodes believe the containers of the others to be. */
  const beliefs = () =>
    lab.hosts.flatMap(({ index, kernel }) => {
      const tables = [
        inside(kernel, overlayNetns(network.id), 'ip', 'neigh', 'show', 'nud', 'permanent'),
        inside(kernel, overlayNetns(network.id), 'bridge', 'fdb', 'show', 'dev', 'vxlan0'),
      ];
      const remote = tables.flatMap((text) =>
        text.split('\n').filter((row) => !/ master /.test(row)),
      );
      return remote.map((row) => `${index} ${row.trim()}`).sort();
    });

  test('change nothing of where anybody is, and valid ones pass all the while', async () => {
    const known = await eventually(async () => {
      const seen = beliefs();
      // Of the other node: its container and its balancer, each with two addresses.
      assert.equal(seen.filter((row) => / 02:42:/.test(row)).length, 8, seen.join('\n'));
      return seen;
    });
    const packet = fc
      .tuple(fc.constantFrom(...valid), damaged())
      .map(([whole, edit]) => edit(whole));
    for (let seed = 0; seed < MESSAGES / AT_ONCE; seed++) {
      await sendAll([...valid, ...fc.sample(packet, { seed, numRuns: AT_ONCE })]);
      assert.equal(await answer(), `web ${CLIENT}`, `seed ${seed}`);
      assert.deepEqual(beliefs(), known, `seed ${seed}`);
    }
    assert.deepEqual([a.repairs, b.repairs], [[], []]);
  });

  /** Any change there has a host look after its overlay. */
  const isLookedAfter = async ({ kernel }: TestHost, table: string) => {
    const looks = mock.method(kernel, 'nftCounts').mock;
    inside(kernel, overlayNetns(network.id), 'nft', 'add', 'table', 'bridge', table);
    await eventually(() => assert.ok(looks.callCount() > 0));
    looks.restore();
  };

  test('are in the log of each node once, as are those of a container', async () => {
    const lies = Array.from({ length: 100 }, () => arpFrame({ ip: TASK, mac: macOf(CLIENT) }));
    for (const table of ['first', 'second']) {
      await sendAll(valid);
      sendFrames(a.kernel.netnsPath(clientNetns), 'eth0', lies);
      for (const host of lab.hosts) await isLookedAfter(host, table);
      const senders = complaints.map(({ containerName, network }) => containerName ?? network);
      assert.deepEqual(senders.sort(), ['back', 'back', 'client'], table);
    }
    assert.equal(complaints.find(({ containerName }) => containerName)?.frames, lies.length);
    assert.deepEqual([a.repairs, b.repairs], [[], []]);
  });
});
