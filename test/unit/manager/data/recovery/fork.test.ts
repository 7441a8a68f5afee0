import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isOwnBackup } from '../../../../../manager/data/backups/access.ts';
import { forkTasks } from '../../../../../manager/data/recovery/fork-tasks.ts';
import { policiesOf } from '../../../../../manager/index.ts';
import { Webhook } from '../../../../../proto/gen/swarm/alerts.ts';
import { BackupRun } from '../../../../../proto/gen/swarm/backups.ts';
import {
  type Service,
  Task,
  VolumeHold,
  VolumeMove,
} from '../../../../../proto/gen/swarm/objects.ts';
import { VolumeProtection } from '../../../../../proto/gen/swarm/protection.ts';
import { Stack, Stack_State } from '../../../../../proto/gen/swarm/stacks.ts';
import { TaskState } from '../../../../../proto/gen/swarm/types.ts';
import { VolumeAccess } from '../../../../../proto/gen/swarm/volume_access.ts';
import { volumeRecord } from '../../health/findings/volume-record.ts';
import { backup, LostWorld, NOW } from './lost-world.ts';

function protectedWorld(target = 'offsite'): LostWorld {
  const world = new LostWorld();
  world.service('db', ['data']);
  const declared = { backup: { target, schedule: '@daily' } };
  const standby = { copy: { nodeId: 'b' } };
  world.tables.protection.set(VolumeProtection.fromPartial({ id: 'data', declared, standby }));
  world.tables.webhook.set(Webhook.fromPartial({ id: 'w' }));
  return world;
}

test('a recovered state has a new identity, and nothing that waits for an old node', () => {
  const world = protectedWorld();
  const { tables, tx, cluster } = world;
  tables.move.set(VolumeMove.fromPartial({ id: 'm' }));
  tables.hold.set(VolumeHold.fromPartial({ id: 'a/data' }));
  tables.backupRun.set(BackupRun.fromPartial({ id: 'r', target: 'stale' }));
  tables.task.set(Task.fromPartial({ id: 'attachment', nodeId: 'a' }));
  world.recover([backup('data', 50)]);
  const kinds = ['cluster', 'node', 'task', 'claim', 'move', 'hold', 'webhook'] as const;
  assert.deepEqual(
    kinds.map((kind) => Array.from(tx.all(kind), ({ id }) => id).join()),
    ['new', 'n', 'db', 'lost-alpha/data', '', '', 'w'],
  );
  assert.notEqual(world.cluster.rootCa?.joinTokens?.worker, cluster.rootCa?.joinTokens?.worker);
  assert.equal(tx.get('protection', 'data')?.standby, undefined);
  assert.deepEqual(
    Array.from(tx.all('backupTarget'), ({ spec }) => [spec?.address, spec?.credentials?.region]),
    [
      ['/moved', 'given'],
      ['/second', undefined],
    ],
  );
  assert.deepEqual(world.runs(), ['offsite data@50']);
  assert.match(world.obstacle('db'), /restore/);
  tables.backupRun.clear();
  assert.match(world.obstacle('db'), /was lost/, 'a cancelled restore releases nothing');
});

test("a recovered volume's last backup is the one that it is restored from", () => {
  const statusWith = (target: string) => {
    const world = protectedWorld(target);
    world.recover([backup('data', 50)]);
    return world.tx.get('protection', 'data')?.backups;
  };
  assert.deepEqual(statusWith('offsite')?.lastSuccessAt, new Date(50));
  assert.deepEqual(statusWith('second')?.former, {
    target: 'offsite',
    lastSuccessAt: new Date(50),
  });
});

test('each group gets its latest complete snapshot, from any target', () => {
  const world = new LostWorld();
  world.service('db', ['data', 'wal']);
  world.service('app', ['files']);
  world.service('joined', ['x', 'y']);
  const group = { group: ['data', 'wal'] };
  const backups = [
    ...[50, 200, 300].map((at) => backup('data', at, group)),
    ...[50, 200].map((at) => backup('wal', at, group)),
    ...[backup('files', 60), backup('files', 400, { clusterId: 'other' })],
    ...[backup('x', 10), backup('y', 20), backup('removed', 30), backup('../odd', 500)],
  ];
  world.recover(backups, { second: { backups: [backup('files', 70)] } });
  assert.deepEqual(world.runs(), [
    'offsite data@200 wal@200',
    'offsite x@10 y@20',
    'second files@70',
  ]);
});

test('a volume that is newer than the state is restored before its service starts', () => {
  const world = protectedWorld();
  world.tables.claim.clear();
  world.recover([backup('data', 200)]);
  assert.deepEqual(world.runs(), ['offsite data@200']);
  assert.match(world.obstacle('db'), /restore/);
});

test('a volume without a backup is named, and keeps its service waiting', () => {
  for (const pins of [true, false]) {
    const world = new LostWorld();
    world.service('db', ['data'], { pins });
    assert.deepEqual(world.recover([]).LostVolumes, [
      { Name: 'lost-alpha/data', Reason: 'it has no backup', Services: ['db'] },
    ]);
    assert.match(world.obstacle('db'), /"swarmctl volume release lost-alpha\/data"/);
  }
});

test('a remote volume that was created on a node does not become an empty local one', () => {
  const world = protectedWorld();
  const stamp = { isRemote: true, origin: { hasOptions: true } };
  world.tables.claim.set(volumeRecord('a', 'data', { stamp }));
  world.recover([]);
  assert.match(world.obstacle('db'), /create it with its driver options/);
});

test('a doubtful backup is left to a person', () => {
  const [unreadable, split, foreign] = [
    protectedWorld('second'),
    protectedWorld(),
    protectedWorld(),
  ];
  split.service('other', ['data']);
  split.tables.claim.set(volumeRecord('b', 'data', { owners: [{ service: 'db', slot: 1 }] }));
  foreign.tables.volumeAccess.set(
    VolumeAccess.fromPartial({ id: 'data', stack: 'shop', coversAllCopies: true }),
  );
  const cases = [
    [unreadable, /cannot be read/],
    [split, /several/],
    [foreign, /another owner/],
  ] as const;
  for (const [world, reason] of cases) {
    const plan = world.recover([backup('data', 50)], { second: { error: 'timeout' } });
    assert.match(plan.LostVolumes[0]?.Reason ?? '', reason);
    assert.deepEqual(world.runs(), []);
  }
});

test("a successor inherits its ancestors' backups up to the recovery", () => {
  const world = protectedWorld();
  const [before, after] = [backup('data', 50), backup('data', NOW + 1)];
  assert.equal(isOwnBackup(world.tx, { ...after, clusterId: 'new' }), false);
  world.recover([before]);
  assert.deepEqual([isOwnBackup(world.tx, before), isOwnBackup(world.tx, after)], [true, false]);
  world.recover([after, before], { clusterId: 'newer' });
  assert.deepEqual(world.runs(), ['offsite data@50']);
  assert.ok(world.tx.get('claim', 'lost-alpha/data'));
});

test('a rehearsal schedules no backups and notifies nobody', () => {
  const world = protectedWorld();
  world.recover([], { isRehearsal: true });
  assert.equal(policiesOf(world.tx.get('protection', 'data')).backup?.schedule, '');
  assert.equal(world.tx.get('backupTarget', 'offsite')?.spec?.cluster, undefined);
  assert.equal(world.tx.count('webhook'), 0);
});

test('a slot keeps its number and the spec that ran, and finished work is not repeated', () => {
  const world = new LostWorld();
  world.service('web', []);
  world.task('web', { id: 'web', slot: 3, specVersion: { index: 1 } });
  world.task('web', { id: 'next', slot: 3, status: { state: TaskState.STARTING } });
  const status = { state: TaskState.COMPLETE };
  world.task('web', { id: 'done', desiredState: TaskState.SHUTDOWN, status });
  const tasks = [...world.tx.all('task')];
  const forked = (mode: 'replicated' | 'replicatedJob' | 'global') => {
    const service = { spec: { mode: { $case: mode } } } as Service;
    return forkTasks(service, tasks, new Date(NOW))
      .map(({ id, slot, nodeId, status }) => `${id}.${slot}@${nodeId} ${TaskState[status!.state]}`)
      .sort();
  };
  assert.deepEqual(forked('replicated'), ['done.1@a COMPLETE', 'web.3@ NEW']);
  assert.deepEqual(forked('replicatedJob'), [
    'done.1@a COMPLETE',
    'next.3@a ORPHANED',
    'web.3@a ORPHANED',
  ]);
  assert.deepEqual(forked('global'), []);
});

test('the plan names old labels, unmet constraints and interrupted rollouts', () => {
  const world = new LostWorld();
  const constraints = [
    'node.role==manager',
    'node.labels.disk == ssd',
    'node.id==a',
    'node.hostname==alpha',
  ];
  world.service('db', [], { constraints });
  const spec = { annotations: { name: 'shop' } };
  world.tables.stack.set(Stack.fromPartial({ id: 's', spec, revisions: [{}] }));
  const plan = world.recover([]);
  assert.deepEqual(plan.Nodes[0]?.Labels, { disk: 'ssd' });
  assert.match(
    plan.Constraints.map(({ Remedy }) => Remedy).join('\n'),
    /^.*--label-add disk=ssd.*\n.*new IDs.*--constraint-rm.*\njoin a node.*$/,
  );
  assert.deepEqual(plan.Warnings, ['stack shop was being deployed: deploy it again']);
  assert.equal(world.tx.get('stack', 's')?.state, Stack_State.FAILED);
});
