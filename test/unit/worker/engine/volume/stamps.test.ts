import assert from 'node:assert/strict';
import { mkdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { STACK_LABEL } from '../../../../../common/api/stacks/stack.ts';
import { systemRandom as random } from '../../../../../common/base/random.ts';
import { silentLogger as logger } from '../../../../../common/log/logger.ts';
import { VolumeStamp_State as State, VolumeStamp } from '../../../../../proto/gen/swarm/volumes.ts';
import { DiskReserve } from '../../../../../worker/engine/disk/reserve.ts';
import { StampFiles } from '../../../../../worker/engine/volume/stamp-files.ts';
import { StampTable } from '../../../../../worker/engine/volume/stamp-table.ts';
import { mount, unmount } from '../../../../../worker/runtime/system/libc.ts';
import { Lab, skipReason } from '../harness.ts';

const user = { service: 'db', slot: 1, isPinned: true };

describe('stamps on disk', { skip: skipReason }, () => {
  let lab: Lab;
  before(async () => {
    lab = await Lab.open();
  });
  after(() => lab?.close());

  const volumes = () => lab.engine.volumes;
  const stampFile = (name: string) => join(volumes().directoryOf(name), 'stamp.json');
  const create = async (bind: string, command = 'true') =>
    (
      await lab.engine.create({
        Image: 'busybox',
        Cmd: ['sh', '-c', command],
        HostConfig: { Binds: [bind] },
      })
    ).id;
  const setState = (name: string, state: State) => {
    const expected = volumes().stampOf(name);
    return volumes().stamps.change({ name, expected, desired: expected && { ...expected, state } });
  };

  it('survive a restart, and decide what a prune spares', async () => {
    for (const name of ['used', 'damaged', 'older', 'superseded']) await volumes().create({ name });
    for (const name of ['stack', 'moved'])
      await volumes().create({ name, labels: { [STACK_LABEL]: 'app' } });
    await volumes().create({ name: 'remote', options: { type: 'tmpfs', device: 'tmpfs' } });
    await volumes().create({ name: 'provisional', isProvisional: true });
    for (const name of ['used', 'moved', 'remote']) await volumes().stamps.use({ name, user });
    await setState('moved', State.MOVED);
    await setState('superseded', State.SUPERSEDED);
    const used = volumes().stampOf('used');
    await writeFile(stampFile('damaged'), '{');
    await rm(stampFile('older'));
    await lab.restartEngine();
    assert.deepEqual(VolumeStamp.fromPartial({ ...volumes().stampOf('used') }), used);
    assert.equal(volumes().stampOf('provisional'), undefined);
    assert.ok(
      (await readFile(stampFile('older'), 'utf8')).includes(`${volumes().stampOf('older')?.id}`),
    );
    const { deleted } = await volumes().prune({ all: true, selects: () => true });
    assert.deepEqual(deleted.sort(), ['moved', 'older', 'provisional', 'remote']);
  });

  it('are given once to the many volumes of an earlier release', async () => {
    const names = Array.from({ length: 80 }, (_, i) => `old-${i}`);
    await Promise.all(
      names.map((name) =>
        volumes()
          .create({ name })
          .then(() => rm(stampFile(name))),
      ),
    );
    const ids = () => names.map((name) => volumes().stampOf(name)?.id);
    await lab.restartEngine();
    const first = ids();
    assert.equal(new Set(first).size, names.length);
    await lab.restartEngine();
    assert.deepEqual(ids(), first);
  });

  it('list a slot whose start was cut short by a crash', async () => {
    const { name } = await volumes().create({ name: 'crash', isProvisional: true });
    await volumes().stamps.whileStarting([{ name, user }], () => lab.restartEngine());
    assert.deepEqual(volumes().stampOf(name)?.users, [user]);
  });

  it('keep standalone containers off a stale copy', async () => {
    const id = await create('left:/data');
    await setState('left', State.MOVED);
    await assert.rejects(lab.engine.startContainer(id), /left on this node is stale/);
    await assert.rejects(create('left:/data'), /volume adopt/);
  });

  it('tell local bind sources from others, and end when one is created anew', async () => {
    const names = ['local', 'device', 'kernel', 'gone'].map((name) => join(lab.dir, name));
    const [local = '', device = '', kernel = '', gone = ''] = names;
    await Promise.all([
      mkdir(local),
      mkdir(gone),
      symlink('/dev/null', device),
      symlink('/proc', kernel),
    ]);
    for (const name of names) await volumes().stamps.ensure(name);
    await volumes().stamps.use({ name: local, user });
    await rm(gone, { recursive: true });
    await lab.restartEngine();
    assert.deepEqual(
      names.map((name) => volumes().stamps.get(name)?.isRemote),
      [false, true, true, undefined],
    );
    await rm(local, { recursive: true });
    await create(`${local}:/data:ro`);
    assert.equal(volumes().stamps.get(local), undefined);
  });

  it('come with the name that an anonymous volume gets while it is mounted', async () => {
    const id = await create(
      '/data',
      'echo a >/data/f; until [ -e /data/go ]; do usleep 10000; done; echo b >>/data/f',
    );
    await lab.engine.startContainer(id);
    const anonymous = lab.engine.get(id).mounts[0]?.name ?? '';
    assert.equal(volumes().stamps.get(anonymous), undefined);
    await volumes().rename(anonymous, { name: 'slot', labels: {} });
    assert.throws(() => volumes().checkUnused('slot'), /in use/);
    await lab.restartEngine();
    const { mountpoint } = volumes().inspect('slot');
    await writeFile(join(mountpoint, 'go'), '');
    await lab.engine.wait(id, 'not-running');
    await lab.engine.remove(id, { force: true, volumes: true });
    assert.equal(await readFile(join(mountpoint, 'f'), 'utf8'), 'a\nb\n');
    assert.equal(volumes().has(anonymous), false);
  });

  it('are sealed on a full disk', async (t) => {
    const dir = join(lab.dir, 'small');
    await mkdir(dir);
    mount('tmpfs', dir, 'tmpfs', 0, 'size=8m');
    const reserve = new DiskReserve({ clock: lab.clock, logger, random }, { dir });
    t.after(() => reserve.stop().then(() => unmount(dir)));
    const storage = new StampFiles({ logger, reserve, optionsOf: () => ({}) }, { dir });
    const stamps = new StampTable({ logger, random, storage });
    await mkdir(join(dir, 'full/_data'), { recursive: true });
    await stamps.ensure('full');
    await writeFile(join(dir, 'reserve'), Buffer.alloc(64 * 1024));
    await assert.rejects(writeFile(join(dir, 'full/_data/f'), Buffer.alloc(2 ** 23)), {
      code: 'ENOSPC',
    });
    await stamps.seal('full', 'move');
    assert.equal((await storage.read('full'))?.stamp.state, State.OUTGOING);
  });
});
