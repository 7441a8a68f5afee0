// @covers netdriver/overlay netdriver/sandbox netdriver/resolver worker/engine/network
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { onEach } from '../families.ts';
import { converges, image, Lab, lines, noLab } from '../lab.ts';

/** Standalone containers on attachable networks, aliases, connect and disconnect. */
const skip = noLab;
let lab: Lab;

before(async () => {
  if (!skip) lab = await Lab.up();
});
after(async () => {
  await lab?.down();
});

async function hasNetwork(host: string, name: string): Promise<boolean> {
  const names = await lab.swarmctl(host, 'network', 'ls', '--format', '{{.Name}}');
  return lines(names).includes(name);
}

const ping = (host: string, container: string, target: string) =>
  lab.tryExec(host, 'swarmctl', 'exec', container, 'ping', '-c', '1', '-W', '2', target);

/** Nodes hear of each other's containers by gossip, each in its own time. */
async function reaches(host: string, container: string, target: string): Promise<void> {
  await converges(async () => {
    const { code, stdout, stderr } = await ping(host, container, target);
    assert.equal(code, 0, stdout + stderr);
  });
}

/** Of each family that the network has. */
async function addressesOn(host: string, network: string, container: string): Promise<string[]> {
  const [view] = JSON.parse(await lab.swarmctl(host, 'network', 'inspect', network));
  type Entry = { Name: string; IPv4Address: string; IPv6Address: string };
  const all = Object.values(view.Containers as Record<string, Entry>);
  const { IPv4Address = '', IPv6Address = '' } = all.find(({ Name }) => Name === container) ?? {};
  return [IPv4Address, IPv6Address].filter(Boolean);
}

test('an attachable network appears on a worker with its first container only', {
  skip,
}, async () => {
  await onEach(async ({ flags, name }) => {
    const args = ['network', 'create', '--driver=overlay', '--attachable', ...flags, name];
    await lab.swarmctl(lab.manager, ...args);
    assert.equal(await hasNetwork('worker-1', name), false);
    const run = ['run', '-dit', '--network', name, '--name'];
    await lab.swarmctl('manager', ...run, `alpine1-${name}`, image('alpine'));
    assert.equal(await hasNetwork('worker-1', name), false);
    await lab.swarmctl('worker-1', ...run, `alpine2-${name}`, image('alpine'));
    assert.equal(await hasNetwork('worker-1', name), true);
  });
});

test('they reach each other by name, and inspect shows their addresses', { skip }, async () => {
  await onEach(async ({ hasIpv4, hasIpv6, name }) => {
    await reaches('worker-1', `alpine2-${name}`, `alpine1-${name}`);
    await reaches('manager', `alpine1-${name}`, `alpine2-${name}`);
    const addresses = (await addressesOn('worker-1', name, `alpine2-${name}`)).join();
    assert.equal(/^10\.0\.\d+\.\d+\/24/.test(addresses), hasIpv4, addresses);
    assert.equal(/fd.*:.*\/64$/.test(addresses), hasIpv6, addresses);
  });
});

test('attach, and leave by the detach keys: the container goes on', { skip }, async () => {
  // script(1) gives the client a terminal.
  const attach = lab.talk('manager', 'script', '-qec', 'swarmctl attach alpine1-four', '/dev/null');
  // Who is asked for nothing gives another prompt. Before, the terminal is not yet the container's,
  // and would take the detach keys for its own.
  await converges(async () => {
    attach.send('\n');
    assert.match(attach.output, /# /);
  });
  attach.send("printf 'typed-%s\\n' here\n");
  await attach.says(/typed-here/);
  attach.send('\x10\x11'); // ctrl-p ctrl-q
  assert.equal(await attach.ended(), 0);
  const state = await lab.swarmctl(
    'manager',
    'inspect',
    '-f',
    '{{.State.Running}}',
    'alpine1-four',
  );
  assert.equal(state, 'true');
});

test('with the containers the network goes', { skip }, async () => {
  await onEach(async ({ name }) => {
    await lab.swarmctl('worker-1', 'stop', '-t', '1', `alpine2-${name}`);
    await lab.swarmctl('worker-1', 'rm', `alpine2-${name}`);
    await converges(async () => assert.equal(await hasNetwork('worker-1', name), false));
    await lab.swarmctl('manager', 'rm', '-f', `alpine1-${name}`);
    await converges(() => lab.swarmctl('manager', 'network', 'rm', name));
    assert.equal(await hasNetwork('manager', name), false);
  });
});

test('an alias answers for all its containers, on subnets of choice', { skip }, async () => {
  await onEach(async ({ flags, name, subnets }) => {
    const chosen = subnets.flatMap((subnet) => ['--subnet', subnet]);
    const create = ['network', 'create', '-d', 'overlay', '--attachable', ...flags, ...chosen];
    await lab.swarmctl('manager', ...create, `app-${name}`);
    const start = (host: string, container: string, ...more: string[]) => {
      const options = ['-d', '--network', `app-${name}`, '--name', `${container}-${name}`];
      return lab.swarmctl(host, 'run', ...options, ...more, image('busybox'), 'sleep', '3600');
    };
    await start('manager', 's1', '--network-alias', 'search');
    await start('worker-1', 's2', '--network-alias', 'search');
    await start('worker-2', 'c1');
    const expected = [
      ...(await addressesOn('manager', `app-${name}`, `s1-${name}`)),
      ...(await addressesOn('worker-1', `app-${name}`, `s2-${name}`)),
    ].map((address) => address.replace(/\/\d+$/, ''));
    assert.equal(expected.length, subnets.length * 2);
    const orders = new Set<string>();
    await converges(async () => {
      const answer = await lab.swarmctl('worker-2', 'exec', `c1-${name}`, 'nslookup', 'search.');
      const found = [...answer.matchAll(/^Address(?: \d+)?:\s+([\da-f.:]+)$/gm)]
        .map((match) => match[1])
        .filter((address) => address !== '127.0.0.11:53');
      assert.deepEqual([...found].sort(), [...expected].sort(), answer);
      orders.add(found.join());
      assert.ok(orders.size > 1, 'other orders come up');
    });
  });
});

test('disconnect and connect of a running container change whom it reaches', { skip }, async () => {
  await onEach(async ({ hasIpv4, name, subnets }) => {
    const [network, c1, s1] = [`app-${name}`, `c1-${name}`, `s1-${name}`];
    await reaches('worker-2', c1, s1);
    await lab.swarmctl('worker-2', 'network', 'disconnect', network, c1);
    assert.notEqual((await ping('worker-2', c1, s1)).code, 0);
    assert.deepEqual(await addressesOn('manager', network, c1), []);
    const [subnet = ''] = subnets;
    const address = subnet.replace(/(\.0|:)\/\d+$/, hasIpv4 ? '.99' : ':99');
    const wanted = [hasIpv4 ? '--ip' : '--ip6', address];
    await lab.swarmctl('worker-2', 'network', 'connect', ...wanted, network, c1);
    await reaches('worker-2', c1, s1);
    const [own = ''] = await addressesOn('worker-2', network, c1);
    assert.equal(own, `${address}/${subnet.split('/')[1]}`);
    await reaches('manager', s1, c1);
  });
});

test('names do not resolve on the default bridge, and do on a bridge of one’s own', {
  skip,
}, async () => {
  const run = ['run', '-d', '--name'];
  for (const name of ['b1', 'b2']) {
    await lab.swarmctl('worker-1', ...run, name, image('busybox'), 'sleep', '3600');
  }
  assert.notEqual((await ping('worker-1', 'b1', 'b2')).code, 0);
  await onEach(async ({ flags, name }) => {
    await lab.swarmctl('worker-1', 'network', 'create', ...flags, `own-${name}`);
    for (const container of ['b1', 'b2']) {
      await lab.swarmctl('worker-1', 'network', 'connect', `own-${name}`, container);
    }
    await reaches('worker-1', 'b1', `b2.own-${name}`);
  });
});
