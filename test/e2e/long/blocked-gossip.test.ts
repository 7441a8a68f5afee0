// @covers netdriver/gossip netdriver/records

import assert from 'node:assert/strict';
import { after, before, type TestContext, test } from 'node:test';
import { converges, image, Lab, noLab } from '../lab.ts';
import { Traffic } from '../traffic.ts';

const skip = noLab;
const PORT = 8080;
const WORKERS = ['worker-1', 'worker-2'];
let lab: Lab;

before(async () => {
  if (skip) return;
  lab = await Lab.up({ managers: 1, workers: 2 });
  await lab.swarmctl(lab.manager, 'network', 'create', '-d', 'overlay', 'app');
  const placement = ['--replicas', '2', '--constraint', 'node.role==worker'];
  const flags = ['--name', 'web', '--network', 'app', '--publish', `${PORT}:80`, ...placement];
  await lab.swarmctl(lab.manager, 'service', 'create', ...flags, image('whoami'));
});
after(() => lab?.down());

const warned = (host: string) =>
  converges(async () => {
    const { stderr, stdout } = await lab.trySwarmctl(host, 'info');
    assert.match(stdout + stderr, /Gossip between the nodes .* Allow 7946\/tcp/);
  });

/** Drops what matches until the test ends, and then waits for the warnings to end. */
async function drop(t: TestContext, rules: readonly (readonly [string, string])[]): Promise<void> {
  const apply = async (verb: string) => {
    for (const [host, rule] of rules)
      await lab.exec(host, 'iptables', verb, ...rule.split(' '), '-j', 'DROP');
  };
  t.after(async () => {
    await apply('-D');
    await converges(async () => {
      const { stderr, stdout } = await lab.trySwarmctl(lab.manager, 'info');
      assert.doesNotMatch(stdout + stderr, /Gossip/);
    });
  });
  await apply('-I');
}

async function assertUpdateLosesNothing(): Promise<void> {
  const traffic = new Traffic(lab, { hosts: lab.hosts, port: PORT });
  try {
    await lab.swarmctl(
      lab.manager,
      'service',
      'update',
      '--force',
      '--update-monitor',
      '1s',
      'web',
    );
  } finally {
    assert.deepEqual((await traffic.stop()).failed, []);
  }
  for (const host of WORKERS) {
    const tasks = new Set([await lab.http(host, PORT), await lab.http(host, PORT)].map(taskOf));
    assert.equal(tasks.size, 2, `${host} balances over both tasks`);
  }
}

const taskOf = (response: string) => /host=\S+/.exec(response)?.[0];

test('7946 is blocked between two workers', { skip }, async (t) => {
  await drop(t, [
    ['worker-1', `INPUT -s ${lab.address('worker-2')} -p tcp -m multiport --ports 7946`],
  ]);
  await assertUpdateLosesNothing();
  for (const host of lab.hosts) await warned(host);
  await assertUpdateLosesNothing();
});

test('one worker accepts no connections on 7946', { skip }, async (t) => {
  await drop(t, [['worker-2', 'INPUT -p tcp --dport 7946']]);
  await warned('worker-2');
  await assertUpdateLosesNothing();
});

test('7946 is blocked between all nodes', { skip }, async (t) => {
  await drop(
    t,
    lab.hosts.map((host) => [host, 'INPUT -p tcp -m multiport --ports 7946']),
  );
  for (const host of lab.hosts) await warned(host);
  await assertUpdateLosesNothing();
});

test('a worker stops balancing to one that it cannot reach at all', { skip }, async (t) => {
  await drop(t, [['worker-1', `INPUT -s ${lab.address('worker-2')}`]]);
  await converges(async () => {
    for (let i = 0; i < 4; i++) await lab.http('worker-1', PORT);
  });
});
