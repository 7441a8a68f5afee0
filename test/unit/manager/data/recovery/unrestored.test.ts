import assert from 'node:assert/strict';
import { test } from 'node:test';
import { chooseNode } from '../../../../../manager/data/operations/sources/restore/placement.ts';
import { currentLosses } from '../../../../../manager/data/recovery/unrestored.ts';
import { withReplicas } from '../../../../../manager/model/services/autoscale.ts';
import { BackupRun_Phase as Phase } from '../../../../../proto/gen/swarm/backups.ts';
import {
  MountDefault_Rule as Rule,
  VolumeDefaults,
} from '../../../../../proto/gen/swarm/volumes.ts';
import { volumeRecord } from '../../health/findings/volume-record.ts';
import { backup, LostWorld } from './lost-world.ts';

const losses = ({ tx, cluster }: LostWorld) =>
  currentLosses(tx, cluster.ancestors[0]!)
    .map(({ Name, Accepted }) => `${Name} ${Accepted}`)
    .sort();

function agentWorld(...nodeIds: string[]): LostWorld {
  const world = new LostWorld();
  world.service('agent', ['data'], { isGlobal: true });
  for (const id of nodeIds) {
    world.node(id, `host-${id}`);
    world.tables.claim.set(volumeRecord(id, 'data'));
  }
  return world;
}

test('every volume that is not restored is in the plan and in the outcome', () => {
  for (const acceptsLoss of [false, true]) {
    const world = agentWorld('b');
    world.service('db', ['pinned']);
    world.service('cache', ['loose', '/srv/files'], { policy: 'any' });
    world.tables.claim.delete('a//srv/files');
    world.tables.claim.set(volumeRecord('a', 'standalone'));
    const { LostVolumes, EmptyVolumes } = world.recover([], { acceptsLoss });
    const names = ['/srv/files', 'data', 'loose', 'lost-alpha/pinned', 'standalone'];
    assert.deepEqual([...LostVolumes, ...EmptyVolumes].map(({ Name }) => Name).sort(), names);
    assert.deepEqual(
      losses(world),
      names.map((name) => `${name} ${acceptsLoss}`),
    );
  }
});

test('a release accepts a loss, a returning machine ends it, and a cancelled restore is one', () => {
  const world = new LostWorld();
  world.service('db', ['released', 'returns', 'data']);
  world.recover([backup('data', 50)]);
  for (const volume of ['released', 'returns']) world.tables.claim.delete(`lost-alpha/${volume}`);
  world.tables.claim.set(volumeRecord('n', 'returns', { stamp: { id: 'a/returns' } }));
  assert.deepEqual(losses(world), ['lost-alpha/released true']);
  const [run] = world.tx.all('backupRun');
  world.tables.backupRun.set({ ...run!, phase: Phase.CANCELLED });
  assert.deepEqual(losses(world), ['lost-alpha/data false', 'lost-alpha/released true']);
  world.tables.claim.delete('lost-alpha/data');
  assert.deepEqual(losses(world), ['data true', 'lost-alpha/released true']);
});

test('a global service with one copy waits for it', () => {
  const world = agentWorld();
  assert.equal(world.recover([]).LostVolumes[0]?.Name, 'lost-alpha/data');
  world.task('agent', { id: 'new', slot: 0, nodeId: 'n' });
  assert.match(world.obstacle('new'), /volume release lost-alpha\/data/);
});

test('each per-node copy gets its own backup, and a node of its own: that of its hostname first', () => {
  const world = agentWorld('b');
  const of = (series: string, dataId: string, at: number) =>
    backup('data', at, { series, version: { dataId, generation: 1 } });
  world.recover([of('alpha', 'a/data', 40), of('host-b', 'b/data', 50), of('gone', 'c/data', 60)]);
  assert.deepEqual(world.runs(), ['offsite data@40', 'offsite data@50']);
  const nodeOf = (host: string) =>
    chooseNode(world.tx, [...world.tx.all('backupRun')].find(({ copyOf }) => copyOf === host)!);
  world.node('n', 'host-b');
  assert.equal(nodeOf('host-b'), 'n');
  assert.throws(() => nodeOf('alpha'), /no node is free/);
  world.node('m', 'fresh');
  assert.equal(nodeOf('alpha'), 'm');
  assert.deepEqual(losses(world), []);
  world.tables.claim.delete('lost-alpha/data');
  assert.deepEqual(losses(world), ['lost-alpha/data true']);
});

test("a further replica is not told to restore, which would replace the first one's data", () => {
  const world = new LostWorld();
  world.service('db', ['data']);
  const db = world.tx.get('service', 'db')!;
  const volumeDefaults = VolumeDefaults.fromPartial({
    mounts: [{ source: 'data', rule: Rule.PIN_FIRST }],
  });
  world.tables.service.set({ ...db, spec: withReplicas(db.spec!, 2), volumeDefaults });
  world.node('b', 'beta');
  world.task('db', { id: 'second', slot: 2, nodeId: 'b' });
  world.tables.claim.set(volumeRecord('b', 'data', { owners: [{ service: 'db', slot: 2 }] }));
  world.recover([]);
  assert.match(world.obstacle('db'), /restore it from a backup/);
  assert.match(world.obstacle('second'), /copy: start empty with .*release lost-beta\/data/);
});
