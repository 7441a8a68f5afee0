import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { after, before, describe, test } from 'node:test';
import { BalancerEngine } from '../../../../netdriver/balancer/engine.ts';
import {
  DRAIN_REPLY_TIMEOUT_MS,
  LoadBalancer,
} from '../../../../netdriver/balancer/load-balancer.ts';
import type { BalancerPlan, PublishedPort } from '../../../../netdriver/balancer/types.ts';
import { LinuxKernel } from '../../../../netdriver/kernel/linux-kernel.ts';
import { rule } from '../../../../netdriver/kernel/nftables/rule-text.ts';
import { returnRouteOps } from '../../../../netdriver/kernel/return-routes.ts';
import { type LinkOp, LOCAL_TABLE } from '../../../../netdriver/kernel/types.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';
import { asChange } from '../support/full-plan.ts';
import { ask, askUdp, greet, greetUdp, SteadyClient, udpSocket } from '../support/sockets.ts';

const VIP = '10.0.1.2';
const OWN = '10.0.1.254';
const OUTSIDE = '192.0.2.1';
const CLIENT = '192.0.2.2';
const TASKS = { one: '10.0.1.11', two: '10.0.1.12', three: '10.0.1.13' } as const;
const IPV6 = { vip: 'fd00:1::2', own: 'fd00:1::fe', one: 'fd00:1::b', probe: 'fd00:1::5' } as const;
/** Of a server that keeps its connections open. */
const TALK = 90;

/** How 333c462d leads the VIP to task `one`. */
const CHAIN_PER_SERVICE = rule`table ip swarm {
  map backends { type ipv4_addr . mark : ipv4_addr; elements = { 10.0.1.2 . 0 : 10.0.1.11 }; }
  chain backends { dnat to ip daddr . meta mark map @backends; }
  chain vip-10.0.1.2 { meta mark set numgen inc mod 1 goto backends; }
  map services { type ipv4_addr : verdict; elements = { 10.0.1.2 : goto vip-10.0.1.2 }; }
  chain prerouting { type nat hook prerouting priority dstnat; ip daddr vmap @services; }
  chain postrouting { type nat hook postrouting priority srcnat; ct status dnat snat to 10.0.1.254; }
}
`;

const plan = (init: Partial<BalancerPlan>): BalancerPlan => ({
  ...{ address: OWN, scheduler: 'rr', mtu: 1500, services: [], ports: [] },
  ...init,
});
type Weights = Partial<Record<keyof typeof TASKS, number>>;
const backends = (weights: Weights) =>
  Object.entries(weights).map(([name, weight]) => ({
    ip: TASKS[name as keyof typeof TASKS],
    weight,
  }));
const service = (weights: Weights, more: Partial<BalancerPlan> = {}) =>
  plan({ services: [{ vip: VIP, backends: backends(weights) }], ...more });
const dualStack = (weight = 1) => {
  const services = [{ vip: IPV6.vip, backends: [{ ip: IPV6.one, weight }] }];
  return service({ two: 1 }, { ipv6: plan({ address: IPV6.own, services }) });
};
const mesh = (weights: Weights, ...ports: Partial<PublishedPort>[]) =>
  plan({
    ports: ports.map((port) => ({
      ...{ protocol: 'tcp', port: 80, snat: false, backends: backends(weights) },
      ...port,
    })),
  });

/**
 * What a balancer does on a real kernel, whatever chooses in it: tasks and a `probe` on a network, a client
 * outside, and the balancer between them.
 */
export function conformance(chooser: 'nftables' | 'ipvs', skip: string | false): void {
  describe(`balancing with ${chooser}`, { skip }, () => {
    const folder = mkdtempSync(`${tmpdir()}/balancer-`);
    const kernel = new LinuxKernel({ directory: folder });
    const clock = new VirtualClock();
    const newBalancer = (byIpvs: boolean) =>
      new LoadBalancer(
        { clock, kernel, engine: (init) => new BalancerEngine({ kernel }, { ...init, byIpvs }) },
        { netns: 'balancer', deviceOf: () => 'eth0' },
      );
    const balancer = newBalancer(chooser === 'ipvs');

    before(async () => {
      await kernel.createNetns('switch');
      await kernel.apply('switch', [
        { op: 'add-bridge', name: 'inside' },
        { op: 'add-bridge', name: 'outside' },
      ]);
      await balancer.create();
      await attach('balancer', 'eth0', 'inside', [`${OWN}/24`, `${IPV6.own}/64`]);
      await attach('balancer', 'eth1', 'outside', [`${OUTSIDE}/24`]);
      await kernel.createNetns('client');
      await attach('client', 'eth0', 'outside', [`${CLIENT}/24`]);
      await kernel.createNetns('probe');
      await attach('probe', 'eth0', 'inside', ['10.0.1.5/24', `${IPV6.probe}/64`]);
      for (const [name, ip] of Object.entries(TASKS)) {
        await kernel.createNetns(name);
        const ipv6 = name === 'one' ? [`${IPV6.one}/64`] : [];
        await attach(name, 'eth0', 'inside', [`${ip}/24`, ...ipv6]);
        await kernel.apply(name, [{ op: 'set-route', to: '0.0.0.0/0', via: OWN }]);
        for (const port of [80, 8000, 8001, 8002]) await greet(kernel, name, port, name, '::');
        await greetUdp(kernel, name, 53, name);
        await talkative(kernel, name);
      }
    });
    after(() => {
      for (const name of kernel.netnsNames()) kernel.removeNetns(name);
      rmSync(folder, { recursive: true, force: true });
    });

    async function attach(netns: string, name: string, master: string, addresses: string[]) {
      const mac = `02:00:00:00:00:${(++attached).toString(16).padStart(2, '0')}`;
      const peer = { name, netns, mac };
      const link = `${netns}${name}`.slice(0, 15);
      await kernel.apply('switch', [{ op: 'add-veth', name: link, master, mtu: 1500, peer }]);
      kernel.setSysctls(netns, {
        [`net/ipv6/conf/${name}/disable_ipv6`]: '0',
        [`net/ipv6/conf/${name}/accept_dad`]: '0',
      });
      await kernel.apply(netns, [
        { op: 'set-link', name, up: true },
        ...addresses.map((address): LinkOp => ({ op: 'add-address', dev: name, address })),
      ]);
    }

    /** How many of some connections each task had. */
    async function answers(count: number, from: string, address: string, port = 80) {
      const counts: Record<string, number> = {};
      for (let i = 0; i < count; i++) {
        const answer = (await ask(kernel, from, address, port)).replace(' ::ffff:', ' ');
        counts[answer] = (counts[answer] ?? 0) + 1;
      }
      return counts;
    }

    test('connections to a service are shared by weight, and come from the balancer', async () => {
      await balancer.apply(asChange(service({ one: 1, two: 1 })));
      assert.deepEqual(await answers(4, 'probe', VIP), { [`one ${OWN}`]: 2, [`two ${OWN}`]: 2 });
      await balancer.apply(asChange(service({ one: 1, two: 3, three: 0 })));
      assert.deepEqual(await answers(8, 'probe', VIP), { [`one ${OWN}`]: 2, [`two ${OWN}`]: 6 });
    });

    test('a task reaches itself through its service', async () => {
      await balancer.apply(asChange(service({ one: 1 })));
      assert.deepEqual(await answers(1, 'one', VIP), { [`one ${OWN}`]: 1 });
    });

    test('IPv6 does the same', async () => {
      await balancer.apply(asChange(dualStack()));
      assert.deepEqual(await answers(1, 'probe', IPV6.vip), { [`one ${IPV6.own}`]: 1 });
      const routes = kernel.state('balancer').ipv6.routes;
      const tables = routes.filter(({ to }) => to === `${IPV6.vip}/128`).map(({ table }) => table);
      assert.deepEqual(tables, [LOCAL_TABLE]);
      assert.equal(kernel.sysctl('balancer', 'net.ipv6.neigh.eth0.proxy_delay'), '0');

      await balancer.apply(asChange(dualStack(0)));
      await assert.rejects(ask(kernel, 'probe', IPV6.vip, 80), /ECONNREFUSED/);
      await balancer.apply(asChange(service({ two: 1 })));
      assert.deepEqual(kernel.state('balancer').ndpProxies, []);
    });

    test('an IPv6 VIP answers again after an upgrade, a crash or drift', async () => {
      const [dev, address] = ['eth0', `${IPV6.vip}/128`];
      const noProxy = { op: 'del-ndp-proxy', dev, ip: IPV6.vip } as const;
      const noRoute = { op: 'del-route', dev, to: address, table: LOCAL_TABLE } as const;
      const check = async () => {
        await kernel.tryApply('probe', [{ op: 'del-neighbour', dev, ip: IPV6.vip }]);
        assert.deepEqual(await answers(1, 'probe', IPV6.vip), { [`one ${IPV6.own}`]: 1 });
        assert.ok(!kernel.state('balancer').ipv6.addresses.some((one) => one.address === address));
      };
      await balancer.apply(asChange(dualStack()));
      await kernel.apply('balancer', [noProxy]);
      assert.deepEqual(
        (await balancer.repair([]))?.map(({ what }) => what),
        [`no NDP proxy entry for ${IPV6.vip} on eth0`],
      );
      await check();
      for (const ops of [
        [noProxy],
        [noProxy, noRoute, { op: 'add-address', dev, address } as const],
      ]) {
        await kernel.apply('balancer', ops);
        const next = newBalancer(chooser === 'ipvs');
        assert.ok(next.adopt(`${OWN}/24`));
        await next.apply(asChange(dualStack()));
        await check();
      }
    });

    test('a removed IPv6 VIP leaves nothing, even if its migration was interrupted', async () => {
      const address = `${IPV6.vip}/128`;
      await balancer.apply(asChange(dualStack()));
      await kernel.apply('balancer', [{ op: 'add-address', dev: 'eth0', address }]);
      const next = newBalancer(chooser === 'ipvs');
      assert.ok(next.adopt(`${OWN}/24`));
      await next.apply(asChange(service({ two: 1 })));
      const { ipv6, ndpProxies } = kernel.state('balancer');
      assert.deepEqual(ndpProxies, []);
      assert.ok(!ipv6.routes.some(({ to }) => to === address));
    });

    test('a task that drains keeps its connections, and one that is gone loses them', async () => {
      await balancer.apply(asChange(service({ one: 1 })));
      const talk = await Talk.begin(kernel, 'probe', VIP);
      await balancer.apply(asChange(service({ one: 0, two: 1 })));
      assert.equal(await talk.say('still there?'), 'one: still there?');
      assert.deepEqual(await answers(2, 'probe', VIP), { [`two ${OWN}`]: 2 });
      await balancer.apply(asChange(service({ two: 1 })));
      await assert.rejects(talk.say('and now?'), /ECONNRESET/);
    });

    test('without a task connections are refused', async () => {
      await balancer.apply(asChange(service({ one: 0 })));
      await assert.rejects(ask(kernel, 'probe', VIP, 80), /ECONNREFUSED/);
    });

    test('with a source hash a client stays with a task', async () => {
      await balancer.apply(asChange(service({ one: 1, two: 1, three: 1 }, { scheduler: 'sh' })));
      assert.deepEqual(Object.values(await answers(4, 'probe', VIP)), [4]);
    });

    test('published ports lead to tasks, which see the client unless it is hidden', async () => {
      const hidden = { port: 8002, snat: true };
      await balancer.apply(asChange(mesh({ one: 1, two: 1 }, { port: 8000, last: 8001 }, hidden)));
      for (const port of [8000, 8001]) {
        const expected = { [`one ${CLIENT}`]: 1, [`two ${CLIENT}`]: 1 };
        assert.deepEqual(await answers(2, 'client', OUTSIDE, port), expected);
      }
      const expected = { [`one ${OWN}`]: 1, [`two ${OWN}`]: 1 };
      assert.deepEqual(await answers(2, 'client', OUTSIDE, 8002), expected);
      await assert.rejects(ask(kernel, 'client', OUTSIDE, 80), /ECONNREFUSED/);
    });

    test('a client inside the subnet of the network is answered', async () => {
      const source = '10.0.1.200';
      await kernel.createNetns('remote');
      await attach('remote', 'eth0', 'outside', [`${source}/32`]);
      await kernel.apply('remote', [{ op: 'set-route', to: `${OUTSIDE}/32`, dev: 'eth0' }]);
      await kernel.apply('one', [{ op: 'set-route', to: `${source}/32`, via: OWN }]);
      await kernel.apply(
        'balancer',
        returnRouteOps([{ op: 'set-route', to: '0.0.0.0/0', dev: 'eth1' }]),
      );
      await balancer.apply(asChange(mesh({ one: 1 }, {}, { port: 8000, snat: true })));
      assert.match(await ask(kernel, 'remote', OUTSIDE, 80), /^one .*10\.0\.1\.200$/);
      assert.match(await ask(kernel, 'remote', OUTSIDE, 8000), /^one .*10\.0\.1\.254$/);
    });

    test('a quiet port uses all its tasks while the next port keeps changing', async () => {
      const all = { one: 1, two: 1, three: 1 };
      const reached = new Set<string>();
      for (let round = 0; round < 12; round++) {
        const flapping = { port: 8001, backends: backends({ one: 1, two: round % 2 }) };
        await balancer.apply(asChange(mesh(all, { port: 8000 }, flapping)));
        reached.add(await ask(kernel, 'client', OUTSIDE, 8000));
      }
      assert.equal(reached.size, 3, `only ${[...reached]}`);
      assert.deepEqual(Object.values(await answers(6, 'client', OUTSIDE, 8000)), [2, 2, 2]);
    });

    test('a round robin keeps its counter while ports are added next to it', async () => {
      const all = { one: 1, two: 1, three: 1 };
      const ports = [{ port: 8000 }];
      const reached: string[] = [];
      for (let port = 8031; port > 8019; port--) {
        await balancer.apply(asChange(mesh(all, ...ports)));
        reached.push(await ask(kernel, 'client', OUTSIDE, 8000));
        ports.push({ port });
      }
      assert.equal(new Set(reached).size, 3);
      assert.deepEqual(reached.slice(3), reached.slice(0, -3));
    });

    test('a client that goes on sending datagrams follows the tasks', async () => {
      const dns = { protocol: 'udp', port: 53 } as const;
      await balancer.apply(asChange(mesh({ one: 1 }, dns)));
      const client = new SteadyClient(kernel, 'client', OUTSIDE, 53);
      await client.hears(/^one /);
      await balancer.apply(asChange(mesh({ one: 0 }, dns)));
      await clock.advance(DRAIN_REPLY_TIMEOUT_MS);
      await client.hears(/^ECONNREFUSED$/);
      await balancer.apply(asChange(mesh({ one: 0, two: 1 }, dns)));
      await client.hears(/^two /);
      client.close();
    });

    test('a task that drains still answers the datagram that it has', async () => {
      const slow = { protocol: 'udp', port: 54 } as const;
      await balancer.apply(asChange(mesh({ one: 1 }, slow)));
      const server = await udpSocket({ kernel, netns: 'one' }, '0.0.0.0', slow.port);
      server.once('message', async (_, client) => {
        await balancer.apply(asChange(mesh({ one: 0, two: 1 }, slow)));
        server.send('late', client.port, client.address);
      });
      assert.equal(String(await askUdp(kernel, 'client', OUTSIDE, slow.port)), 'late');
      server.close();
    });

    test('what others change is put back', async () => {
      await balancer.apply(asChange(service({ one: 1 })));
      assert.equal(await balancer.repairRules(), undefined);
      const services = chooser === 'ipvs' ? kernel.ipvs('balancer') : [];
      const ops = services.map(
        ({ mark, isIpv6 }) => ({ op: 'del-service', mark, isIpv6 }) as const,
      );
      await kernel.applyIpvs('balancer', ops);
      if (chooser === 'nftables') await kernel.removeNftTable('balancer', 'ip swarm');
      assert.match((await balancer.repairRules()) ?? '', /ipvs|swarm/i);
      assert.deepEqual(await answers(1, 'probe', VIP), { [`one ${OWN}`]: 1 });
    });

    test('a service goes on that an earlier release gave an address of the device', async () => {
      await balancer.apply(asChange(service({ one: 1 })));
      const entry = { dev: 'eth0', address: `${VIP}/32` };
      await kernel.apply('balancer', [
        { op: 'del-route', to: entry.address, dev: entry.dev, table: LOCAL_TABLE },
        { op: 'add-address', ...entry },
      ]);
      const next = newBalancer(chooser === 'ipvs');
      assert.ok(next.adopt(`${OWN}/24`));
      await next.apply(asChange(service({ one: 1 })));
      const { addresses } = kernel.state('balancer');
      assert.ok(!addresses.some(({ address }) => address === entry.address));
      assert.deepEqual(await answers(1, 'probe', VIP), { [`one ${OWN}`]: 1 });
    });

    test('a connection survives the replacement of a table with a chain per service', async () => {
      await kernel.removeNftTable('balancer', 'ip swarm');
      await kernel.nft('balancer', CHAIN_PER_SERVICE);
      const talk = await Talk.begin(kernel, 'probe', VIP);
      const next = newBalancer(chooser === 'ipvs');
      assert.ok(next.adopt(`${OWN}/24`));
      await next.apply(asChange(service({ one: 0, two: 1 })));
      assert.equal(
        (await kernel.nftTable('balancer', 'ip swarm'))?.chains.has(`vip-${VIP}`),
        false,
      );
      assert.equal(await talk.say('still there?'), 'one: still there?');
      assert.deepEqual(await answers(1, 'probe', VIP), { [`two ${OWN}`]: 1 });
      talk.close();
    });

    if (chooser === 'nftables') return;
    test('what one left, the other removes', async () => {
      const first = newBalancer(true);
      assert.ok(first.adopt(`${OWN}/24`));
      await first.apply(asChange(service({ one: 1 })));
      const rules = newBalancer(false);
      assert.ok(rules.adopt(`${OWN}/24`));
      await rules.apply(asChange(service({ one: 1 })));
      assert.deepEqual(kernel.ipvs('balancer'), []);
      const talk = await Talk.begin(kernel, 'probe', VIP);
      const again = newBalancer(true);
      assert.ok(again.adopt(`${OWN}/24`));
      await again.apply(asChange(service({ one: 1 })));
      assert.equal(kernel.ipvs('balancer').length, 1);
      assert.equal(await talk.say('still there?'), 'one: still there?');
      assert.deepEqual(await answers(1, 'probe', VIP), { [`one ${OWN}`]: 1 });
    });
  });
}

let attached = 0;

/** Repeats what it hears, after its name. */
async function talkative(kernel: LinuxKernel, name: string): Promise<void> {
  const { fd } = kernel.openSocket(name, { protocol: 'tcp', address: '0.0.0.0', port: TALK });
  const server = createServer((socket) => {
    socket.unref();
    socket.on('error', () => {});
    socket.on('data', (data) => socket.write(`${name}: ${data}`));
  });
  server.unref();
  await new Promise<void>((resolve) => server.listen({ fd }, resolve));
}

/** A connection that stays open. */
class Talk {
  readonly #socket: Socket;

  constructor(socket: Socket) {
    this.#socket = socket;
  }

  static async begin(kernel: LinuxKernel, netns: string, address: string): Promise<Talk> {
    const { fd } = kernel.openSocket(netns, { protocol: 'tcp', address: '0.0.0.0', port: 0 });
    const talk = new Talk(new Socket({ fd, readable: true, writable: true }).setEncoding('utf8'));
    await new Promise<void>((resolve, reject) => {
      talk.#socket.once('error', reject).connect(TALK, address, resolve);
    });
    assert.match(await talk.say('hello'), /: hello$/);
    return talk;
  }

  close(): void {
    this.#socket.destroy();
  }

  async say(text: string): Promise<string> {
    // A late acknowledgement may have met the end already.
    if (this.#socket.errored) throw this.#socket.errored;
    return new Promise((resolve, reject) => {
      this.#socket.once('error', reject).once('data', (data) => resolve(String(data)));
      this.#socket.write(text);
    });
  }
}
