// @needs restic rclone sshd

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { STACK_LABEL } from '../../../common/api/stacks/stack.ts';
import { Retention } from '../../../proto/gen/swarm/protection.ts';
import { nodeAccess } from '../../../worker/engine/data/restic/access.ts';
import { setXattr } from '../../../worker/runtime/system/file-syscalls.ts';
import { plainRestic, startS3, startSftp } from '../../support/backup-servers.ts';
import { onEnd, tempDir } from '../../support/cleanup.ts';
import { eventually } from '../../support/eventually.ts';
import {
  descendants,
  locksIn,
  newTags,
  OPTIONS,
  PASSWORD,
  type Place,
  restoreJob,
  rig,
  signal,
  smallDisk,
  targetAt,
} from '../../unit/worker/engine/data/restic/rig.ts';
import {
  ACL,
  AS_ROOT,
  allocated,
  MIB,
  plantTree,
  snapshot,
} from '../../unit/worker/engine/data/transfer/trees.ts';

const PLACES: Record<string, (dir: string) => Promise<Place>> = {
  directory: async (dir) => ({ address: `${dir}/my backups`, repositoryDir: `${dir}/my backups` }),
  S3: (dir) => startS3({ dir, isTls: true }),
  SFTP: (dir) => startSftp({ dir }),
};

for (const [kind, start] of Object.entries(PLACES)) {
  test(`${kind} target`, AS_ROOT, async (t) => {
    const disk = await smallDisk(t, '8m');
    const place = await start(disk);
    onEnd(t, () => place.stop?.());
    const target = targetAt(place);
    const node = await rig(t);
    const { executor } = node;
    const list = () => executor.list(target, 'volumes', signal);
    const labels = { note: 'a,b=c\n"é"' };
    plantTree((await node.volumes.create({ name: 'db', labels })).mountpoint);
    setXattr(node.dataOf('db'), 'system.posix_acl_default', ACL);
    fs.writeFileSync(join(node.dataOf('db'), '--[*]\\ ,'), 'odd');
    fs.chownSync((await node.volumes.create({ name: 'blank' })).mountpoint, 5, 6);
    const assertRestores = async (context: TestContext) => {
      const other = await rig(context);
      const job = restoreJob(await list());
      await other.executor.stage(target, job, OPTIONS);
      assert.deepEqual(await other.executor.install(job, signal), { kept: [] });
      for (const name of ['db', 'blank'])
        assert.deepEqual(snapshot(other.dataOf(name)), snapshot(node.dataOf(name)));
      assert.ok(allocated(join(other.dataOf('db'), 'sparse')) < 4 * MIB);
      assert.deepEqual(other.volumes.inspect('db').labels, { ...labels, [STACK_LABEL]: 'shop' });
      assert.equal(other.volumes.stampOf('db')?.origin?.stack, 'shop');
    };

    await t.test('only prepare initializes', async () => {
      await assert.rejects(node.backUp(target, ['db']), /node n1: .*no repository exists/);
      await assert.rejects(list(), { code: 'SWM_NOT_FOUND' });
      assert.ok(!fs.existsSync(place.repositoryDir));
      const prepared = await executor.prepare(target, signal);
      const repositoryId = await executor.probe(target, 'n1', signal);
      assert.deepEqual(prepared, { repositoryId, wasInitialized: true });
    });

    await t.test('volumes come back with all their metadata', async (t) => {
      const stored = await node.backUp(target, ['db', 'blank']);
      assert.deepEqual(new Set(await list()), new Set(stored));
      await assertRestores(t);
    });

    await t.test('secrets stay out of arguments, and a cancelled run unlocks', async () => {
      const stop = new AbortController();
      const repository = await node.restic.open(target, 'volumes');
      const run = repository.backUpStream(new PassThrough(), 'state', newTags(), stop);
      const commands = () =>
        descendants()
          .map(({ command }) => command)
          .join('\n');
      await eventually(() => assert.match(commands(), /^cat$/m));
      const seen = commands();
      stop.abort(new Error('cancelled'));
      await assert.rejects(run, /cancelled/);
      assert.doesNotMatch(seen, /canary|PRIVATE KEY/);
      assert.doesNotMatch(node.received.join(), /canary-password/);
      assert.deepEqual(locksIn(place.repositoryDir), []);
      assert.doesNotMatch(fs.readdirSync(join(node.dir, 'restic')).join(), /scratch/);
    });

    await t.test('a full target fails a backup, but still restores', async (t) => {
      await node.write('big', randomBytes(10 * MIB));
      // rclone reports only an internal error.
      await assert.rejects(node.backUp(target, ['big']), /the target (is full|rejects writes)/);
      assert.throws(() => fs.writeFileSync(join(disk, 'filler'), Buffer.alloc(9 * MIB)), /ENOSPC/);
      await assertRestores(t);
    });
  });
}

test("the documented restic commands select one cluster's data", AS_ROOT, async (t) => {
  const address = await tempDir(t);
  const target = targetAt({ address });
  const node = await rig(t);
  await node.executor.prepare(target, signal);
  for (const cluster of ['prod', 'staging']) {
    await node.write('shop_db', cluster);
    await node.backUp(target, ['shop_db'], OPTIONS, cluster);
  }
  const commands = ['docs/guides/backups.md', 'docs/internals/backups.md'].flatMap(
    (page) => fs.readFileSync(page, 'utf8').match(/^restic (snapshots|restore) .*/gm) ?? [],
  );
  assert.equal(commands.length, 3);
  for (const command of commands) {
    const dir = await tempDir(t);
    const line = command.replace('CLUSTER_ID', 'prod').replace(/--target \S+/, `--target ${dir}`);
    const output = await plainRestic(address, PASSWORD, ...line.split(' ').slice(1));
    const file = join(dir, line.includes(':/_data') ? 'file' : '_data/file');
    if (line.includes('--target')) assert.equal(fs.readFileSync(file, 'utf8'), 'prod');
    else assert.match(output, /swarm-prod.*node=prod-1/s);
  }
});

test('repositories', AS_ROOT, async (t) => {
  const address = await tempDir(t);
  const target = targetAt({ address });
  const node = await rig(t);
  const { executor } = node;
  const plain = (...args: string[]) => plainRestic(address, PASSWORD, ...args);

  await t.test('prepare completes a repository, but only with its password', async () => {
    await plain('init');
    await assert.rejects(executor.prepare({ ...target, password: 'x' }, signal), /wrong password/);
    assert.ok(!fs.existsSync(join(address, 'cluster')));
    const results = await Promise.all([1, 2].map(() => executor.prepare(target, signal)));
    assert.ok(results.every(({ wasInitialized }) => !wasInitialized));
    assert.equal(fs.readdirSync(join(address, 'keys')).length, 2);
  });

  await t.test("a node's password does not open the cluster's state", async () => {
    const repository = await node.restic.open(await nodeAccess(target), 'cluster');
    await assert.rejects(repository.id(signal), /wrong password/);
  });

  await t.test('plain restic restores a change that kept size and mtime', async (t) => {
    for (const content of ['one', 'two']) {
      await node.write('db', content);
      fs.utimesSync(join(node.dataOf('db'), 'file'), 1, 1);
      await node.backUp(target, ['db']);
    }
    const dir = await tempDir(t);
    await plain('restore', 'latest:/_data', '--tag', 'volume=db', '--target', dir);
    assert.equal(fs.readFileSync(join(dir, 'file'), 'utf8'), 'two');
  });

  await t.test("retention leaves a user's own snapshots", async () => {
    await plain('backup', '--tag', 'volume=db', node.dataOf('db'));
    const [newest, ...older] = await executor.list(target, 'volumes', signal);
    const keep = Retention.fromPartial({ last: 1 });
    const { expired } = await executor.expire(
      target,
      { clusterId: 'c', volumes: ['db'], keep },
      OPTIONS,
    );
    assert.deepEqual(new Set(expired), new Set(older));
    assert.deepEqual(await executor.list(target, 'volumes', signal), [newest]);
    assert.equal(fs.readdirSync(join(address, 'snapshots')).length, 2);
    await executor.verify(target, true, OPTIONS);
  });

  await t.test('a stream is stored whole or not at all', async () => {
    const repository = await node.restic.open(target, 'cluster');
    const content = randomBytes(3 * MIB);
    async function* source(fails: boolean): AsyncGenerator<Buffer> {
      yield content;
      if (fails) throw new Error('broken source');
    }
    const store = (fails: boolean) =>
      repository.backUpStream(source(fails), 'state', newTags(), OPTIONS);
    await assert.rejects(store(true), /broken source/);
    const id = await store(false);
    assert.deepEqual(fs.readdirSync(join(address, 'cluster/snapshots')), [id]);
    const chunks: Buffer[] = [];
    for await (const chunk of repository.dump(id, 'state', signal)) chunks.push(chunk);
    assert.ok(Buffer.concat(chunks).equals(content));
    for await (const _ of repository.dump(id, 'state', signal)) break;
    assert.ok(!descendants().some(({ command }) => command.includes(' dump ')));
  });

  await t.test('damaged data fails a verification and a restore', async () => {
    const job = restoreJob(await executor.list(target, 'volumes', signal));
    for (const name of fs.readdirSync(join(address, 'data'), { recursive: true })) {
      const path = join(address, 'data', `${name}`);
      if (fs.statSync(path).isFile()) fs.writeFileSync(path, fs.readFileSync(path).fill(0, 0, 99));
    }
    await assert.rejects(executor.verify(target, true, OPTIONS), { code: 'SWM_DAMAGED' });
    await assert.rejects(executor.stage(target, job, OPTIONS), /the repository is damaged/);
    await assert.rejects(executor.install(job, signal), /no backup of volume db is staged/);
    assert.equal(node.read('db'), 'two');
  });
});
