import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtemp, rmdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it, test } from 'node:test';
import { pack } from 'tar-stream';
import { usedPercent } from '../../../../../worker/engine/disk/used-percent.ts';
import { gcCandidates } from '../../../../../worker/engine/image/gc/policy.ts';
import type { ImageName } from '../../../../../worker/runtime/image/store/store.ts';
import { imageArchive, layerWith } from '../../../../support/image-archive.ts';
import { eventually, Lab, skipReason } from '../harness.ts';
import { RegistryServer } from '../registry-server.ts';
import { once } from '../rootfs.ts';

const MIB = 2 ** 20;

test('candidates are pulled, unused and old enough, least recently used first', () => {
  const facts = (id: string, at: number | undefined, { digests = ['d'], ...rest } = {}) => ({
    id,
    image: {
      names: digests.map((repoDigest) => ({ repoDigest }) as ImageName),
      ...(at === undefined ? {} : { pulled: { from: id, at } }),
    },
    hasContainer: false,
    usedAt: 0,
    ...rest,
  });
  const all = [
    { ...facts('used later', 1), usedAt: 50 },
    facts('pulled later', 20),
    facts('nameless', 10, { digests: [] }),
    facts('young', 95),
    { ...facts('just used', 1), usedAt: 95 },
    { ...facts('in use', 1), hasContainer: true },
    facts('built', undefined),
    facts('tagged', 1, { digests: ['d', ''] }),
  ];
  const ids = gcCandidates(all, 10, 100).map(({ id }) => id);
  assert.deepEqual(ids, ['nameless', 'pulled later', 'used later']);
});

test('disk usage counts reserved blocks as df does, and inodes too', () => {
  const disk = { blocks: 100, bfree: 40, bavail: 20, files: 0, ffree: 0 };
  assert.equal(usedPercent(disk), 75);
  assert.equal(usedPercent({ ...disk, files: 10, ffree: 1 }), 90);
});

describe('on a small disk', { skip: skipReason }, () => {
  const policy = { enabled: true, highPercent: 100, lowPercent: 0, minAgeMs: 0, cacheMaxAgeMs: 0 };
  let lab: Lab;
  let registry: RegistryServer;
  let stateDir: string;
  before(async () => {
    stateDir = await mkdtemp(join(tmpdir(), 'swarm-gc-'));
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=32m', 'tmpfs', stateDir]);
    registry = await RegistryServer.open();
    lab = await Lab.open({ stateDir });
  });
  after(async () => {
    await lab?.close();
    await registry?.close();
    execFileSync('umount', ['--lazy', stateDir]);
    await rmdir(stateDir);
  });

  /** Imports and pushes an image, which stays on the node. */
  async function build(name: string, bytes = 100, { host } = registry) {
    const { images } = lab.engine;
    const tar = pack();
    tar.entry({ name: 'data' }, randomBytes(bytes));
    tar.finalize();
    const tag = `${host}/${name}`;
    const id = await images.import(tar as AsyncIterable<Buffer>, { repo: tag });
    await images.push(tag, { progress: () => {} });
    return { id, tag, digest: (await images.inspect(id)).repoDigests[0] as string };
  }
  async function publish(...args: Parameters<typeof build>) {
    const image = await build(...args);
    await lab.engine.images.remove(image.id, { force: true, noprune: false });
    return image;
  }
  /** As a task does, by digest. */
  async function pulled(...args: Parameters<typeof build>) {
    const image = await publish(...args);
    await lab.engine.images.pull(image.digest, {});
    return image;
  }
  const has = async ({ id }: { id: string }) =>
    (await lab.engine.images.list()).some((image) => image.id === id);

  it('prune takes a digest for no tag', async () => {
    const [byDigest, tagged] = [await pulled('digest'), await build('tag')];
    await lab.engine.images.prune({ dangling: true, selects: () => true });
    assert.deepEqual([await has(byDigest), await has(tagged)], [false, true]);
  });

  it('prune keeps a local-only copy while a service may need it', async () => {
    const { engine } = lab;
    const { id, tag, digest } = await build('copy');
    const copy = await engine.images.pull(digest.replace('/copy@', '/nowhere@'), {});
    await engine.images.remove(tag, { force: false, noprune: false });
    const survives = async (needed: Parameters<typeof engine.setNeededImages>[0]) => {
      engine.setNeededImages(needed);
      await engine.images.prune({ dangling: true, selects: () => true });
      return has({ id });
    };
    assert.deepEqual([copy.id, (await engine.images.inspect(id)).repoTags], [id, []]);
    assert.equal(await survives(async (keys) => keys), true);
    assert.equal(await survives(() => Promise.reject(new Error('no manager'))), true);
    assert.equal(await survives(async () => []), false);
  });

  it('prune --all keeps a built image while it is needed', async () => {
    const { engine } = lab;
    const built = await build('revision');
    const prune = () =>
      engine.images.prune({ dangling: false, selects: ({ id }) => id === built.id });
    engine.setNeededImages(async (keys, isLocalOnly) => (isLocalOnly ? keys : []));
    await prune();
    assert.equal(await has(built), true);
    engine.setNeededImages(async () => []);
    await prune();
    assert.equal(await has(built), false);
  });

  it('a collection removes only what is unneeded and can be pulled again', async () => {
    const { engine } = lab;
    const { collector } = engine.images;
    const other = await RegistryServer.open();
    const orphan = await pulled('orphan', 100, other).finally(() => other.close());
    const kept = { orphan, built: await build('built'), rollback: await pulled('rollback') };
    const [used, tagged, old] = [await pulled('used'), await pulled('tagged'), await pulled('old')];
    await engine.create({ Image: used.digest, Cmd: ['none'] });
    await engine.images.tag(tagged.id, 'mine', 'latest');

    collector.configure({ ...policy, enabled: false });
    assert.equal(await engine.reclaimer.reclaim(() => false), false);
    engine.setNeededImages(() => Promise.reject(new Error('no manager')));
    collector.configure(policy);
    assert.equal(await engine.reclaimer.reclaim(() => false), false);

    engine.setNeededImages(async (keys) =>
      keys.filter((key) => kept.rollback.digest.endsWith(key)),
    );
    collector.configure({ ...policy, highPercent: 1 });
    const collected = () => lab.events.filter(({ action }) => action === 'gc').map(({ id }) => id);
    await eventually(() => collected().length > 0);
    assert.deepEqual([collected(), await has(old)], [[old.id], false]);
    for (const [name, image] of Object.entries({ ...kept, used, tagged })) {
      assert.ok(await has(image), name);
    }
  });

  it('a pull that hits the full disk collects images and succeeds', async () => {
    lab.engine.images.collector.configure(policy);
    const next = await publish('next', 8 * MIB);
    const old = await pulled('large', 8 * MIB);
    await lab.engine.images.pull(next.digest, {});
    assert.deepEqual([await has(old), await has(next)], [false, true]);
  });

  it('uploads and loads evict the images of earlier deploys', async () => {
    const { images } = lab.engine;
    images.collector.configure(policy);
    await lab.engine.reclaimer.evictAll(['pulled-images']);
    images.collector.configure({ ...policy, minAgeMs: 3_600_000 });
    const archive = () => once(imageArchive(layerWith(randomBytes(3.5 * MIB).toString('hex'))));
    for (const deploy of ['first', 'second']) {
      images.lease('shop', deploy, ['web']);
      await images.upload('shop', archive());
      images.lease('shop', deploy, []);
      assert.equal((await images.uploadUsage('shop')).Images, 1);
    }
    await images.load(archive());
    assert.equal((await images.uploadUsage('shop')).Images, 0);
  });
});
