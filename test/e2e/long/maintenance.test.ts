// @covers manager/nodes/maintenance swarmctl/commands/node-drain.ts

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { converges, image, Lab, lines, noLab } from '../lab.ts';
import { Traffic } from '../traffic.ts';

const skip = noLab;
const PORT = 8080;
let lab: Lab;

const swarmctl = (...args: string[]) => lab.swarmctl(lab.manager, ...args);
const create = (name: string, ...flags: string[]) =>
  swarmctl(
    'service',
    'create',
    '--name',
    name,
    '--update-monitor',
    '1s',
    ...flags,
    image('whoami'),
  );
const activate = (node: string) => swarmctl('node', 'update', '--availability', 'active', node);

before(async () => {
  if (skip) return;
  lab = await Lab.up({ managers: 1, workers: 2 });
  await create('web', '--replicas', '6', '--publish', `${PORT}:80`);
});
after(() => lab?.down());

/** The nodes of the service's tasks, sorted. */
async function nodesOf(service: string): Promise<string[]> {
  const flags = ['--filter', 'desired-state=running', '--format', '{{.Node}}'];
  return lines(await swarmctl('service', 'ps', ...flags, service)).sort();
}

async function availabilityOf(node: string): Promise<string> {
  return swarmctl('node', 'ls', '--filter', `name=${node}`, '--format', '{{.Availability}}');
}

async function underLoad(...command: string[]): Promise<string> {
  const clients = lab.hosts.map((host) => new Traffic(lab, { hosts: [host], port: PORT }));
  try {
    return await swarmctl(...command);
  } finally {
    for (const { sent, failed } of await Promise.all(clients.map((client) => client.stop()))) {
      assert.deepEqual(failed, []);
      assert.ok(sent > 0, 'requests were sent');
    }
  }
}

test('a drain under load fails no request', { skip }, async () => {
  const preview = await swarmctl('node', 'drain', '--dry-run', 'worker-1');
  assert.equal(preview.match(/^web\.\d +start-first +to /gm)?.length, 2, preview);
  assert.equal(await availabilityOf('worker-1'), 'Active');
  assert.match(await underLoad('node', 'drain', '--wait', 'worker-1'), /is drained\.$/);
  assert.equal(await availabilityOf('worker-1'), 'Drain');
  assert.equal(await lab.swarmctl('worker-1', 'ps', '-q'), '');
  assert.equal((await nodesOf('web')).length, 6);
});

test('a rebalance under load fails none, and a second one moves nothing', { skip }, async () => {
  await activate('worker-1');
  assert.match(await underLoad('service', 'rebalance', 'web'), /moved 2 of 2 tasks$/);
  assert.deepEqual(await nodesOf('web'), [...lab.hosts, ...lab.hosts].sort());
  assert.equal(await swarmctl('service', 'rebalance'), 'Nothing to move.');
  assert.doesNotMatch(await swarmctl('service', 'inspect', 'web'), /UpdateStatus|PreviousSpec/);
  await swarmctl('service', 'rm', 'web');
});

test('a pinned task blocks a drain until its volume may move', { skip }, async () => {
  await create('db', '--mount', 'src=data,dst=/data');
  const [source = ''] = await nodesOf('db');
  const inTask = async (node: string, script: string) => {
    const id = await lab.swarmctl(node, 'ps', '-q', '--filter', 'name=db');
    return lab.swarmctl(node, 'exec', id, 'sh', '-c', script);
  };
  await inTask(source, 'echo kept >/data/file');
  const { code, stderr } = await lab.trySwarmctl(lab.manager, 'node', 'drain', '--wait', source);
  assert.equal(code, 1);
  assert.match(stderr, /db\.1: pinned to this node by volume data[\s\S]*--move-volumes/);
  assert.equal(await availabilityOf(source), 'Draining');

  await swarmctl('node', 'drain', '--wait', '--move-volumes', source);
  await converges(async () => {
    const [target = source] = await nodesOf('db');
    assert.notEqual(target, source);
    assert.equal(await inTask(target, 'cat /data/file'), 'kept');
  });
  await activate(source);
});

test('bad input is refused and changes nothing', { skip }, async () => {
  for (const [command, error] of [
    ['node drain nowhere', /node nowhere not found/],
    ['node drain --wait --dry-run worker-1', /cannot be used together/],
    ['service rebalance nothing', /service nothing not found/],
    ['service rebalance --max-moves -1', /must not be negative/],
    ['service rebalance --max-moves 99999999999', /maxMoves/],
    ['service update --label-add swarm.rebalance=yes db', /expected auto or manual/],
  ] as const) {
    const { code, stderr } = await lab.trySwarmctl(lab.manager, ...command.split(' '));
    assert.notEqual(code, 0, command);
    assert.match(stderr, error);
  }
  assert.equal(await availabilityOf('worker-1'), 'Active');
});
