// @covers manager/data/records manager/data/operations manager/workloads/scheduler
// @needs image:redis

import assert from 'node:assert/strict';
import { after, afterEach, before, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import type { Conversation } from '../conversation.ts';
import { pushDebianImage } from '../debian-image.ts';
import { converges, image, Lab, lines, noLab } from '../lab.ts';

/** Redis, with a client that writes all the time, through everything that could move its task. */
const skip = noLab;
const WRITER = fileURLToPath(new URL('redis-writer.ts', import.meta.url));
const START = `[ -e /data/appendonlydir ] || echo started on an empty volume
exec redis-server --dir /data --appendonly yes --appendfsync always --protected-mode no`;
let lab: Lab;
let writer: Conversation;
let checks = 0;

const swarmctl = (...args: string[]) => lab.swarmctl(lab.manager, ...args);

/** The running task of Redis, once there is one other than `previous`. */
function redisTask(previous?: string): Promise<{ id: string; node: string }> {
  return converges(async () => {
    const flags = [
      '-f',
      'desired-state=running',
      '--format',
      '{{.ID}} {{.Node}} {{.CurrentState}}',
    ];
    const rows = await swarmctl('service', 'ps', 'redis', ...flags);
    const [, id = '', node = ''] = /^(\S+) (\S+) Running[^\n]*$/.exec(rows) ?? assert.fail(rows);
    assert.notEqual(id, previous);
    return { id, node };
  });
}

async function keepsWriting(): Promise<void> {
  const check = `check ${++checks}`;
  writer.send(`${check}\n`);
  await converges(async () => assert.ok(writer.output.includes(`${check}: `), writer.output));
  assert.doesNotMatch(writer.output, /LOST/);
}

async function replacedOnItsNode(cause: (node: string) => Promise<unknown>): Promise<void> {
  const { id, node } = await redisTask();
  await cause(node);
  assert.equal((await redisTask(id)).node, node);
}

async function crash(node: string): Promise<void> {
  const container = await lab.swarmctl(node, 'ps', '-q', '-f', 'name=redis');
  await lab.swarmctl(node, 'kill', container);
}

before(async () => {
  if (skip) return;
  lab = await Lab.up({ workers: 2 });
  const redis = await pushDebianImage(lab, 'redis');
  await swarmctl('swarm', 'update', '--task-history-limit', '50');
  const create = ['service', 'create', '--restart-delay', '100ms', '--name'];
  const data = ['--mount', 'src=data,dst=/data', '--constraint', 'node.role==worker'];
  await swarmctl(...create, 'redis', ...data, '-p', '6379:6379', redis, 'sh', '-c', START);
  writer = lab.talkAsClient('node', '--import', 'tsx', WRITER, lab.address(lab.manager), '6379');
  await keepsWriting();
  // The scheduler would prefer any other node to a crowded one.
  const crowd = ['--replicas', '2', '--constraint', `node.hostname==${(await redisTask()).node}`];
  await swarmctl(...create, 'crowd', ...crowd, image('whoami'));
});
afterEach(() => (skip ? undefined : keepsWriting()));
after(async () => {
  writer?.end();
  await lab?.down();
});

test('an update keeps the task on its node', { skip }, () =>
  replacedOnItsNode(() => swarmctl('service', 'update', '-d', '--env-add', 'V=2', 'redis')),
);

test('a crash keeps it there', { skip }, () => replacedOnItsNode(crash));

test('a new idle node does not attract it', { skip }, async () => {
  await lab.verb('add', 'worker');
  await replacedOnItsNode(crash);
});

test('a rebalance does not move it', { skip }, async () => {
  const task = await redisTask();
  await swarmctl('service', 'rebalance');
  assert.deepEqual(await redisTask(), task);
});

test('a drain with --move-volumes takes the data along', { skip }, async () => {
  await swarmctl('service', 'rm', 'crowd');
  const { id, node } = await redisTask();
  await swarmctl('node', 'drain', '--wait', '--move-volumes', node);
  assert.notEqual((await redisTask(id)).node, node);
  await keepsWriting();
  await swarmctl('node', 'update', '--availability', 'active', node);
  // The old copy is still on the reactivated node, and must not be used again.
  await replacedOnItsNode(crash);
});

test('while its node is off it waits, and says for which node', { skip }, () =>
  replacedOnItsNode(async (node) => {
    await lab.verb('poweroff', node);
    await converges(async () => {
      const { stdout } = await lab.trySwarmctl(lab.manager, 'why', 'redis');
      assert.match(stdout, new RegExp(`data.*${node}[^]*Start the node`));
      assert.doesNotMatch(stdout, /volume release|node rm/);
    });
    await lab.verb('restart', node);
  }),
);

test('a power cut of all hosts brings it back on its node', { skip }, () =>
  replacedOnItsNode(async () => {
    const hosts = [...lab.hosts, 'worker-3'];
    for (const host of hosts) await lab.verb('poweroff', host);
    for (const host of hosts) await lab.verb('restart', host);
  }),
);

test('only its first task started on an empty volume', { skip }, async (t) => {
  const log = lines(await swarmctl('service', 'logs', '--raw', 'redis'));
  assert.equal(log.filter((line) => line.includes('on an empty volume')).length, 1);
  assert.ok(log.filter((line) => line.includes('Ready to accept')).length >= 8, log.join('\n'));
  t.diagnostic(lines(writer.output).at(-1) ?? '');
});
