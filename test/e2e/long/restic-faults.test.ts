// @needs restic rclone sshd

import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { type Clock, systemClock } from '../../../common/async/clock.ts';
import { Retention } from '../../../proto/gen/swarm/protection.ts';
import { startS3, startSftp } from '../../support/backup-servers.ts';
import { onEnd, tempDir } from '../../support/cleanup.ts';
import { eventually } from '../../support/eventually.ts';
import { plantLock } from '../../unit/worker/engine/data/restic/plant-lock.ts';
import {
  descendants,
  locksIn,
  newTags,
  OPTIONS,
  type Place,
  restoreJob,
  rig,
  SEARCH_PATH,
  signal,
  smallDisk,
  targetAt,
} from '../../unit/worker/engine/data/restic/rig.ts';
import { AS_ROOT, MIB } from '../../unit/worker/engine/data/transfer/trees.ts';

const DAEMON = 'test/unit/worker/engine/data/restic/endless-backup-main.ts';

/** The PID of a restic that has its lock, and waits for input. */
function lockedRestic(parent?: number): Promise<number> {
  return eventually(() => {
    const all = descendants(parent);
    const restic = all.find(({ command }) => command.includes('--stdin-from-command'));
    assert.ok(restic && all.some(({ command }) => command === 'cat'), 'restic has no lock yet');
    return restic.pid;
  });
}

test('faults on a node', AS_ROOT, async (t) => {
  const address = await tempDir(t);
  const target = targetAt({ address });
  const node = await rig(t);
  await node.executor.prepare(target, signal);
  await node.write('db', randomBytes(6 * MIB));
  const good = await node.backUp(target, ['db']);
  const repository = await node.restic.open(target, 'volumes');
  // Has the same hostname.
  const elsewhere = await (await rig(t)).restic.open(target, 'volumes');
  const prune = { args: ['prune'], isTransfer: true, signal };
  const snapshots = () => fs.readdirSync(join(address, 'snapshots')).length;
  // restic cannot open a path beyond PATH_MAX.
  await node.write('deep', 'readable');
  const bury = 'while [ $(pwd | wc -c) -lt 3950 ]; do mkdir $0; cd $0; done; touch $0$0$0$0$0';
  execFileSync('sh', ['-c', bury, 'x'.repeat(50)], { cwd: node.dataOf('deep') });
  onEnd(t, () => node.volumes.remove('deep', true));

  await t.test('a backup with an unreadable file fails, and is removed', async () => {
    await assert.rejects(node.backUp(target, ['deep']), /some files could not be read/);
    assert.equal(snapshots(), 1);
  });

  await t.test('a live lock is never broken, and that of a killed restic is removed', async () => {
    const run = repository.backUpStream(new PassThrough(), 'state', newTags(), OPTIONS);
    const pid = await lockedRestic();
    await assert.rejects(elsewhere.run(prune), /locked the repository: .* by PID \d+ on /);
    // The lock also prevents the removal of this snapshot.
    await assert.rejects(node.backUp(target, ['deep']), /some files could not be read/);
    assert.equal(snapshots(), 2);
    assert.deepEqual(await repository.list(signal), good);
    assert.equal(locksIn(address).length, 1);
    process.kill(pid, 'SIGKILL');
    await assert.rejects(run, /restic was killed: SIGKILL/);
    assert.deepEqual(locksIn(address), []);
  });

  await t.test('restic dies with the daemon, whose successor removes the lock', async (t) => {
    const init = { dir: join(node.dir, 'restic'), searchPath: SEARCH_PATH };
    const job = JSON.stringify({ init, target, tags: newTags() });
    const daemon = spawn(process.execPath, ['--import', 'tsx', DAEMON, job]);
    onEnd(t, () => daemon.kill('SIGKILL'));
    daemon.stdin.write('half of the state');
    const pid = await lockedRestic(daemon.pid);
    // Otherwise restic may notice its closed input first, and exit by itself.
    process.kill(pid, 'SIGSTOP');
    daemon.kill('SIGKILL');
    await eventually(() => assert.equal(fs.existsSync(`/proc/${pid}/exe`), false));
    await elsewhere.verify(false, OPTIONS);
    assert.equal(locksIn(address).length, 1);
    await repository.run(prune);
  });

  await t.test("a dead host's exclusive lock blocks no restore, and expires", async (t) => {
    await plantLock(address, new Date());
    await assert.rejects(repository.verify(false, OPTIONS), /exclusively by PID 1 on dead-host/);
    await (await rig(t)).executor.stage(target, restoreJob(good), OPTIONS);
    for (const name of locksIn(address)) fs.rmSync(join(address, 'locks', name));
    await plantLock(address, new Date(Date.now() - 31 * 60_000));
    await repository.verify(false, OPTIONS);
    assert.deepEqual(locksIn(address), []);
  });

  await t.test('a full disk is not blamed on the target', async (t) => {
    const small = await rig(t, { dir: await smallDisk(t, '8m') });
    await small.write('big', randomBytes(5 * MIB));
    await assert.rejects(small.backUp(target, ['big']), /the node's disk is full/);
    const staged = small.executor.stage(target, restoreJob(good), OPTIONS);
    await assert.rejects(staged, /not enough disk space for the restore/);
    assert.throws(() => fs.writeFileSync(join(small.dir, 'filler'), Buffer.alloc(8 * MIB)));
    assert.deepEqual(await small.executor.list(target, 'volumes', signal), good);
  });

  await t.test('a damaged snapshot hides no other, but stops retention', async (t) => {
    const path = join(address, 'snapshots', 'a'.repeat(64));
    fs.writeFileSync(path, randomBytes(100));
    onEnd(t, () => fs.rmSync(path));
    assert.deepEqual(await repository.list(signal), good);
    const expiry = { clusterId: 'c', volumes: ['db'], keep: Retention.fromPartial({ last: 1 }) };
    await assert.rejects(node.executor.expire(target, expiry, OPTIONS), { code: 'SWM_DAMAGED' });
    const unknown = restoreJob([{ id: 'b'.repeat(64), volume: 'db' }]);
    await assert.rejects(node.executor.stage(target, unknown, OPTIONS), /no usable backup/);
  });

  await t.test('the good backup is intact', async () => {
    assert.deepEqual(await repository.list(signal), good);
    await repository.verify(true, OPTIONS);
  });
});

test(
  'a lost pack stops retention before the last restorable backup expires',
  AS_ROOT,
  async (t) => {
    const address = await tempDir(t);
    const target = targetAt({ address });
    const node = await rig(t);
    await node.executor.prepare(target, signal);
    const packs = () =>
      fs
        .readdirSync(join(address, 'data'), { recursive: true, encoding: 'utf8' })
        .filter((path) => path.includes('/'));
    await node.write('db', 'first');
    await node.backUp(target, ['db']);
    const before = packs();
    await node.write('db', randomBytes(MIB));
    await node.backUp(target, ['db']);
    for (const pack of packs()) if (!before.includes(pack)) fs.rmSync(join(address, 'data', pack));
    const expiry = { clusterId: 'c', volumes: ['db'], keep: Retention.fromPartial({ last: 1 }) };
    await assert.rejects(node.executor.expire(target, expiry, OPTIONS), { code: 'SWM_DAMAGED' });
    assert.equal(fs.readdirSync(join(address, 'snapshots')).length, 2);
  },
);

test('faults of a server', AS_ROOT, async (t) => {
  let speed = 1;
  const clock: Clock = {
    ...systemClock,
    setTimer: (ms, fn) => systemClock.setTimer(ms / speed, fn),
  };
  const node = await rig(t, { clock });
  const [s3, sftp, stranger] = await Promise.all([
    startS3({ isTls: true }),
    startSftp(),
    startSftp(),
  ]);
  onEnd(t, () => Promise.all([s3.stop(), sftp.stop(), stranger.stop()]));
  const fails = (place: Place, changes: object, expected: RegExp) => {
    const target = targetAt({
      ...place,
      credentials: place.credentials && { ...place.credentials, ...changes },
    });
    return assert.rejects(node.executor.prepare(target, signal), expected);
  };

  await t.test('wrong credentials and untrusted servers', async () => {
    await fails(s3, { secretAccessKey: 'another' }, /access denied/);
    await fails(s3, { accessKeyId: 'another' }, /access denied/);
    await fails(s3, { caCertificate: '' }, /certificate is not trusted/);
    const { knownHosts, sshKey } = stranger.credentials;
    await fails(sftp, { sshKey }, /access denied/);
    await fails(sftp, { knownHosts }, /host key is not in/);
    const changed = knownHosts.replace(`:${stranger.port}`, `:${sftp.port}`);
    await fails(sftp, { knownHosts: changed }, /host key is not in/);
  });

  for (const [kind, server] of Object.entries({ S3: s3, SFTP: sftp })) {
    await t.test(`${kind} falls silent during a backup, and then stops`, async (t) => {
      const repository = await node.restic.open(targetAt(server), 'volumes');
      await repository.run({ args: ['init'], signal });
      const input = new PassThrough();
      const run = repository.backUpStream(input, 'state', newTags(), OPTIONS);
      await lockedRestic();
      const sessions = descendants().filter(({ command }) => command.includes('@internal-sftp'));
      for (const { pid } of sessions) process.kill(pid, 'SIGSTOP');
      onEnd(t, () => sessions.map(({ pid }) => process.kill(pid, 'SIGKILL')));
      server.signal('SIGSTOP');
      speed = 10;
      input.end(randomBytes(MIB));
      await assert.rejects(run, /the target does not respond/).finally(() => {
        speed = 1;
      });
      await server.stop();
      await fails(server, {}, /the target is unreachable: .*refused/);
    });
  }
});
