import assert from 'node:assert/strict';
import { buffer } from 'node:stream/consumers';
import { after, before, describe, it, test } from 'node:test';
import { systemClock } from '../../../../../common/async/clock.ts';
import { IMAGE_GC_LIMITS } from '../../../../../common/limits/image.ts';
import { expiredSteps } from '../../../../../worker/engine/build/buildah/cache-policy.ts';
import { ImageLeases } from '../../../../../worker/engine/image/gc/leases.ts';
import { BUILT_FOR_FIELD } from '../../../../../worker/runtime/image/store/types.ts';
import { layerWith } from '../../../../support/image-archive.ts';
import { Lab, skipReason } from '../harness.ts';
import { once } from '../rootfs.ts';

test('superseded steps expire by age, size and count, and current ones only by age', () => {
  const step = (path: string, usedAt: number, isCurrent = false) => ({
    id: path,
    layers: [...path].reverse().map((id) => ({ id, bytes: 10 })),
    usedAt,
    isCurrent,
  });
  const steps = [step('a', 0), step('ab', 3), step('ac', 1), step('ad', 2), step('ae', 2, true)];
  const expired = (bounds: object) =>
    expiredSteps(steps, { usedSince: 0, bytes: 30, images: 3, ...bounds }).map(({ id }) => id);
  assert.deepEqual(expired({}), []);
  assert.deepEqual(expired({ images: 2 }), ['ac', 'ad']);
  assert.deepEqual(expired({ bytes: 1 }), ['ac', 'ad', 'ab']);
  assert.deepEqual(expired({ usedSince: 3 }), ['ac', 'ad', 'ae']);
});

test('leases are limited across stacks, and a renewal is never refused', () => {
  const leases = new ImageLeases({ clock: systemClock });
  for (let n = 0; n < IMAGE_GC_LIMITS.allLeases.max; n++) leases.set(`pr-${n}`, 'id', ['app']);
  assert.throws(() => leases.set('other', 'id', ['app']), /image leases/);
  leases.set('pr-0', 'id', ['app']);
});

describe("a deploy's image", { skip: skipReason }, () => {
  const policy = {
    enabled: true,
    highPercent: 100,
    lowPercent: 100,
    minAgeMs: 3_600_000,
    cacheMaxAgeMs: 0,
  };
  let lab: Lab;
  before(async () => {
    lab = await Lab.open();
    lab.engine.images.collector.configure(policy);
  });
  after(() => lab?.close());

  async function build(name: string, { isRunning = false } = {}): Promise<string> {
    const { images } = lab.engine;
    images.lease('shop', name, [name]);
    const id = await images.assemble(async (writer) => {
      const layer = await writer.write(once(layerWith(name)));
      const rootfs = { type: 'layers', diff_ids: [layer.digest] };
      const config = { ...lab.engine.runtime.platform, rootfs, [BUILT_FOR_FIELD]: 'shop' };
      return { config: Buffer.from(JSON.stringify(config)), layers: [layer] };
    });
    await images.tag(id, name, '', 'deploy');
    if (!isRunning) images.lease('shop', name, []);
    return id;
  }
  const has = async (id: string) => (await lab.engine.images.list()).some((one) => one.id === id);
  async function survives(id: string): Promise<boolean> {
    await lab.engine.reclaimer.reclaim(() => false);
    return has(id);
  }

  it('goes on a large disk once there are three newer unused ones', async () => {
    const ids: string[] = [];
    for (const name of ['one', 'two', 'three', 'four']) ids.push(await build(name));
    await lab.engine.images.collector.collect();
    assert.deepEqual(await Promise.all(ids.map(has)), [false, true, true, true]);
  });

  it('survives pressure and prunes while a deploy that built or reuses it runs', async () => {
    const { images } = lab.engine;
    const id = await build('waiting', { isRunning: true });
    await images.prune({ dangling: false, selects: (image) => image.id === id });
    assert.equal(await survives(id), true);
    images.lease('shop', 'second', ['waiting']);
    images.lease('shop', 'waiting', []);
    assert.equal(await survives(id), true);
    images.lease('shop', 'second', []);
    assert.equal(await survives(id), false);
  });

  it('is not kept by an abandoned deploy of its stack', async () => {
    lab.engine.images.lease('shop', 'abandoned', ['other']);
    const id = await build('deployed');
    lab.engine.setNeededImages(async (keys) => keys);
    await lab.engine.images.collector.collect();
    lab.engine.setNeededImages(async () => []);
    const hasSurvived = await survives(id);
    lab.engine.images.lease('shop', 'abandoned', []);
    assert.equal(hasSurvived, false);
  });

  it('stays while it is needed, without a leader, and outside a swarm', async () => {
    const id = await build('needed');
    lab.engine.setNeededImages(async (keys) => keys);
    assert.equal(await survives(id), true);
    lab.engine.setNeededImages(() => Promise.reject(new Error('no leader')));
    assert.equal(await survives(id), true);
    lab.engine.setNeededImages(
      async () => [],
      () => false,
    );
    assert.equal(await survives(id), true);
    lab.engine.setNeededImages(async () => []);
    assert.equal(await survives(id), false);
  });

  it("becomes the user's by a tag, a load or a commit", async () => {
    const { images } = lab.engine;
    const [tagged, loaded] = [await build('tagged'), await build('loaded')];
    await images.tag(tagged, 'mine', '');
    await images.load(once(await buffer(await images.save([loaded]))));
    const used = await build('used');
    const container = await lab.engine.create({ Image: used, Cmd: ['none'] });
    const committed = await images.commit(container.id, { pause: false });
    for (const id of [tagged, loaded, used, committed]) assert.equal(await survives(id), true);
  });

  it('is no reason to repeat a creation that left a volume half populated', async (t) => {
    const { engine } = lab;
    t.mock.method(engine.reclaimer, 'reclaim', async () => true);
    const full = () => Promise.reject(new Error('no space left on device'));
    t.mock.method(engine.volumes, 'whileFilling', full, { times: 1 });
    const body = { Image: 'busybox', Cmd: ['true'], HostConfig: { Binds: ['half:/bin'] } };
    await assert.rejects(engine.create(body), /no space left/);
  });

  it('goes only on request if the collection is off', async () => {
    lab.engine.images.collector.configure({ ...policy, enabled: false });
    const id = await build('off');
    assert.equal(await survives(id), true);
    await lab.engine.reclaimer.evictAll(['built-images']);
    assert.equal(await has(id), false);
  });
});
