import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { Attempt, Outcome } from '../../../netdriver/diagnostics/types.ts';
import { rule } from '../../../netdriver/kernel/nftables/rule-text.ts';
import { eventually } from '../../support/eventually.ts';
import { kernelLacks } from '../../support/skips.ts';
import { attachment, endpointConfig, overlayNetwork, sandboxConfig } from './support/builders.ts';
import { inside, Laboratory, noRoot, type TestHost } from './support/hosts.ts';
import { greet } from './support/sockets.ts';

for (const isByIpv6 of [false, true])
  describe(`packets that are followed, between nodes by IPv${isByIpv6 ? 6 : 4}`, {
    skip: noRoot,
  }, () => {
    const mtu = isByIpv6 ? 1430 : 1450;
    const ipv6 = { subnet: 'fd00:1::/64', gateway: 'fd00:1::1' };
    const network = overlayNetwork('back', {
      subnets: [{ subnet: '10.0.1.0/24', gateway: '10.0.1.1', vni: 4097, ipv6 }],
    });
    const service = { id: 'svcweb', name: 'web', virtualIp: '10.0.1.2' };
    const client = sandboxConfig('client');
    const task = sandboxConfig('web.1.taskone');
    const [clientNetns, taskNetns] = [client, task].map((one) => one.containerId.slice(0, 12)) as [
      string,
      string,
    ];
    let lab: Laboratory;
    let [a, b] = [] as unknown as [TestHost, TestHost];

    before(async () => {
      lab = new Laboratory(2, { isByIpv6 });
      await lab.start();
      [a, b] = lab.hosts as [TestHost, TestHost];
      for (const host of lab.hosts) {
        await host.driver.setNodeAttachments([attachment(network, `10.0.1.${10 + host.index}/24`)]);
      }
      await a.driver.createSandbox(client);
      await a.driver.connect(client.containerId, endpointConfig('client', network, '10.0.1.5/24'));
      await b.driver.createSandbox(task);
      const endpoint = endpointConfig('web.1.taskone', network, '10.0.1.3/24', service);
      await b.driver.connect(task.containerId, endpoint);
      await b.driver.enableService(task.containerId);
      await greet(b.kernel, taskNetns, 80, 'one', '::');
      await eventually(() => assert.equal(webAt(a).candidates.length, 1));
    });
    after(() => lab.remove());

    const wireOf = (host: TestHost) => host.identity.dataPathAddr;
    const webAt = (host: TestHost) =>
      host.driver.tracer.destination(client.containerId, '10.0.1.2', 80);

    async function attempt(address: string, more: Partial<Attempt> = {}): Promise<Outcome> {
      const one = { address, port: 80, protocol: 'tcp', timeoutMs: 5_000, ...more } as const;
      const [outcome] = await a.driver.tracer.attempt(clientNetns, [one]);
      assert.ok(outcome);
      return outcome;
    }

    test('a virtual address leads to the task on the other node', async () => {
      const { balancer, candidates, network: found, nextHop } = webAt(a);
      assert.deepEqual([nextHop?.dev, nextHop?.source, found?.name], ['eth0', '10.0.1.5', 'back']);
      assert.equal(balancer, `lb_${network.id.slice(0, 9)}`);
      const [web] = candidates;
      assert.deepEqual([web?.address, web?.containerId], ['10.0.1.3', task.containerId]);
      assert.deepEqual(web?.wire, { source: wireOf(a), destination: wireOf(b) });
      assert.deepEqual(web?.lacks, []);
      const { kind, largest } = await attempt('10.0.1.2');
      assert.deepEqual([kind, largest], ['answered', undefined]);
      assert.equal((await attempt('10.0.1.3', { mtu })).largest, mtu);
      assert.equal((await attempt('10.0.1.3', { port: 81 })).kind, 'refused');
    });

    test('the same by IPv6', async () => {
      const { tracer } = a.driver;
      const { candidates, nextHop } = tracer.destination(client.containerId, 'fd00:1::2', 80);
      assert.deepEqual([nextHop?.dev, nextHop?.source], ['eth0', 'fd00:1::5']);
      assert.deepEqual(
        candidates.map(({ address, lacks }) => [address, lacks]),
        [['fd00:1::3', []]],
      );
      const question = { name: 'web', family: 6, isForeign: false } as const;
      const { addresses } = await tracer.lookUp(client.containerId, question);
      assert.deepEqual(addresses, ['fd00:1::2']);
      assert.equal((await attempt('fd00:1::2')).kind, 'answered');
      assert.equal((await attempt('fd00:1::3', { mtu })).largest, mtu);
    });

    for (const address of ['10.0.1.3', 'fd00:1::3'])
      test(`each kernel on the way tells what it does with a packet to ${address}, and back`, async () => {
        const watches = [a, b].map(({ driver }) =>
          driver.tracer.watch(['', clientNetns, taskNetns], 2_000),
        );
        await Promise.all([a, b].map(({ driver }) => driver.tracer.watching()));
        await eventually(() =>
          assert.ok(b.kernel.nftTables(taskNetns).includes('inet swarm_trace')),
        );
        await eventually(() =>
          assert.ok(a.kernel.nftTables(clientNetns).includes('inet swarm_trace')),
        );
        const { mark } = await attempt(address);
        const [left = [], right = []] = await Promise.all(watches);
        const places = (seen: typeof left, netns: string, isReply: boolean) =>
          new Set(
            seen
              .filter((one) => one.netns === netns && (netns === '' || one.mark === mark))
              .filter((one) => one.isReply === isReply)
              .map(({ at }) => at),
          );
        assert.deepEqual([...places(left, clientNetns, false)], ['sent', 'left']);
        assert.deepEqual([...places(right, taskNetns, false)], ['arrived', 'delivered']);
        assert.deepEqual([...places(right, taskNetns, true)], ['sent', 'left']);
        assert.deepEqual([...places(left, clientNetns, true)], ['arrived', 'delivered']);
        const wrapped = right.filter(({ mark: its, netns }) => netns === '' && its === undefined);
        assert.ok(wrapped.some(({ at, source }) => at === 'delivered' && source === wireOf(a)));
        assert.ok(
          !b.kernel.nftTables(taskNetns).includes('inet swarm_trace'),
          'the rules go with it',
        );
      });

    test('who watches longer is not disturbed by who ends before', async () => {
      const isMarked = () => a.kernel.nftTables(clientNetns).includes('inet swarm_trace');
      const [short, long] = [
        await a.kernel.watchPackets(clientNetns, { vxlanPort: 4789 }),
        await a.kernel.watchPackets(clientNetns, { vxlanPort: 4789 }),
      ];
      await short.end();
      assert.ok(isMarked());
      const { mark } = await attempt('10.0.1.3');
      assert.ok((await long.end()).some((seen) => seen.mark === mark));
      assert.ok(!isMarked());
    });

    test('the rule that drops a packet between the nodes is found', async () => {
      await b.kernel.nft(
        '',
        rule`add table inet fw
        add chain inet fw in { type filter hook input priority 0; }
        add rule inet fw in udp dport 4789 drop
      `,
      );
      const watch = b.driver.tracer.watch([''], 2_000);
      await eventually(() => assert.ok(b.kernel.nftTables('').includes('inet swarm_trace')));
      const { kind } = await attempt('10.0.1.3', { timeoutMs: 500 });
      const dropped = (await watch).find(({ at }) => at === 'dropped');
      await b.kernel.removeNftTable('', 'inet fw');
      assert.equal(kind, 'silent');
      assert.deepEqual(dropped?.by, {
        chain: 'chain in of table inet fw',
        rule: 'udp dport 4789 drop',
      });
      assert.deepEqual([dropped.source, dropped.destination], [wireOf(a), wireOf(b)]);
    });

    test('a node says when it has begun to watch', async () => {
      const watch = a.driver.tracer.watch([clientNetns], 0);
      await a.driver.tracer.watching();
      assert.ok(a.kernel.nftTables(clientNetns).includes('inet swarm_trace'));
      await watch;
    });

    test('the last of many packets is seen too', async () => {
      const watch = await a.kernel.watchPackets(clientNetns, { vxlanPort: 4789 });
      for (let i = 0; i < 32; i++) await attempt('10.0.1.3', { port: 81 });
      const { mark } = await attempt('10.0.1.3');
      assert.ok((await watch.end()).some((seen) => seen.mark === mark));
    });

    test('the ping beside a datagram is not taken for it', async () => {
      const watch = await b.kernel.watchPackets(taskNetns, { vxlanPort: 4789 });
      const { mark } = await attempt('10.0.1.3', { protocol: 'udp' });
      const seen = await watch.end();
      assert.equal(seen.filter((one) => one.at === 'delivered' && one.mark === mark).length, 1);
    });

    test('all tables of iptables-legacy are looked at, of both families', async (t) => {
      const raw = (action: string) =>
        inside(
          b.kernel,
          taskNetns,
          'ip6tables-legacy',
          ...`-w -t raw ${action} PREROUTING -p tcp --dport 9 -j DROP`.split(' '),
        );
      try {
        raw('-A');
      } catch {
        return t.skip(kernelLacks('the raw table of ip6tables-legacy'));
      }
      const chains = (await b.kernel.dropCounts(taskNetns)).map(({ by }) => by.chain);
      raw('-D');
      assert.ok(chains.includes('chain PREROUTING of table raw of ip6tables-legacy'));
    });

    test('what others removed is told, before its repair and after it', async () => {
      const free = sandboxConfig('free', { configuresNetwork: true });
      await a.driver.createSandbox(free);
      await a.driver.connect(free.containerId, endpointConfig('free', network, '10.0.1.6/24'));
      inside(a.kernel, free.containerId.slice(0, 12), 'ip', 'link', 'set', 'eth0', 'down');
      const station = a.driver.tracer.station(free.containerId);
      assert.ok(station?.isLeftAlone);
      assert.ok(station.damage.includes('device eth0 down'), station.damage.join());
      const overlay = `1-${network.id.slice(0, 10)}`;
      inside(a.kernel, overlay, 'ip', 'neigh', 'del', '10.0.1.3', 'dev', 'vxlan0');
      assert.match(webAt(a).candidates[0]?.lacks[0] ?? '', /^no neighbour 10\.0\.1\.3 /);
      await eventually(() => {
        const [last] = a.driver.tracer.pastDamage();
        assert.match(last?.what ?? '', /^no neighbour 10\.0\.1\.3 /);
        assert.equal(last?.netns, overlay);
      });
      assert.deepEqual(webAt(a).candidates[0]?.lacks, []);
    });

    test('names mean what the container is told, and others need others', async () => {
      const { tracer } = a.driver;
      const found = async (name: string) =>
        (await tracer.lookUp(client.containerId, { name, family: 4, isForeign: false })).addresses;
      assert.deepEqual([await found('web'), await found('nobody')], [['10.0.1.2'], []]);
    });
  });
