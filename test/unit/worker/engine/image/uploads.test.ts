import assert from 'node:assert/strict';
import { after, before, describe, it, type TestContext, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { isReference } from '../../../../../common/docker/images/reference.ts';
import {
  uploadOwner,
  uploadRepository,
} from '../../../../../common/docker/images/uploaded-images.ts';
import {
  endMarker,
  fileEntry,
  headersOf,
  packBytes,
  sparseHeaders,
} from '../../../../../common/formats/tar/writer.ts';
import { UPLOAD_LIMITS } from '../../../../../common/limits/image.ts';
import { silentLogger } from '../../../../../common/log/logger.ts';
import { ImagePuller } from '../../../../../worker/agent/container/image-puller.ts';
import { sha256 } from '../../../../../worker/runtime/image/store/documents.ts';
import { imageArchive, layerWith } from '../../../../support/image-archive.ts';
import { Lab, skipReason } from '../harness.ts';
import { once } from '../rootfs.ts';

function lowerLimit(t: TestContext, limit: { max: number }, max: number): void {
  const original = limit.max;
  limit.max = max;
  t.after(() => Object.assign(limit, { max: original }));
}

test('every stack name has a valid repository of its own', () => {
  for (const stack of ['shop', 'Shop', 'a_b', 'a._b', 'hex']) {
    const reference = `${uploadRepository(stack)}:tag@${sha256('')}`;
    assert.ok(isReference(reference), reference);
    assert.equal(uploadOwner(reference), stack);
  }
});

describe('an uploaded image', { skip: skipReason }, () => {
  let lab: Lab;
  before(async () => {
    lab = await Lab.open();
  });
  after(() => lab?.close());

  const send = (stack: string, archive: Buffer) => lab.engine.images.upload(stack, once(archive));
  const upload = (stack: string, text: string) => send(stack, imageArchive(layerWith(text)));

  it('moves no tag, and has a stable ID in each stack', async () => {
    const { images } = lab.engine;
    const { id } = await images.inspect('busybox');
    const archive = imageArchive(layerWith('same'), { tag: 'busybox:latest' });
    const image = await send('a', archive);
    assert.equal((await images.inspect('busybox')).id, id);
    assert.deepEqual(image.repoTags, []);
    assert.deepEqual((await send('a', gzipSync(archive))).repoDigests, image.repoDigests);
    assert.notEqual((await send('b', archive)).id, image.id);
    assert.ok((await images.localOnlyBytes(image.id)) > 0, 'the managers keep a second copy');
  });

  it('runs only under the repository of its stack', async () => {
    const { images } = lab.engine;
    const { id, manifest, repoDigests } = await upload('a', 'canary');
    const puller = new ImagePuller({ images, clock: lab.clock, logger: silentLogger });
    const ensure = (name: string) => puller.ensure(name, '', new AbortController());
    await ensure(`${uploadRepository('a')}:tag@${manifest.digest}`);
    for (const name of [
      id,
      id.slice(7, 19),
      `${id}@${manifest.digest}`,
      `${uploadRepository('b')}@${manifest.digest}`,
    ])
      await assert.rejects(ensure(name), /was uploaded for stack a/, name);
    assert.deepEqual((await images.inspect(id)).repoDigests, repoDigests);
    await assert.rejects(images.inspect(id.slice(7, 18)), /No such image/);
  });

  it('may omit the layers of its own stack, and no others', async () => {
    const layer = layerWith('canary');
    const target = sha256(layer);
    const { id } = await upload('a', 'canary');
    const link = headersOf({ ...fileEntry('layer.tar', 0), type: 'link', target });
    const archive = Buffer.concat([link, imageArchive(layer).subarray(link.length + layer.length)]);
    assert.equal((await send('a', archive)).id, id);
    await assert.rejects(send('b', archive), /stack b has no uploaded layer/);
    const known = async (stack: string) =>
      (await lab.engine.images.uploadUsage(stack, [target])).Layers;
    assert.deepEqual([await known('a'), await known('b')], [[target], []]);
  });

  it('must contain the layers that it declares', async () => {
    const [diffId = ''] = (await upload('a', 'canary')).layers;
    const layer = layerWith('robins');
    for (const path of ['layer.tar', `blobs/${diffId.replace(':', '/')}`]) {
      await assert.rejects(send('b', imageArchive(layer, { diffId, path })), /does not match/);
    }
    assert.equal(await lab.engine.runtime.content.has(sha256(layer)), false);
    await assert.rejects(send('b', layer), /exactly one image/);
  });

  it('is limited by the space that it takes, however it is packed', async (t) => {
    lowerLimit(t, UPLOAD_LIMITS.image, 100_000);
    const large = layerWith('x'.repeat(200_000));
    const compressed = gzipSync(imageArchive(large));
    await assert.rejects(send('c', compressed), /archive: .* over the limit/);
    await assert.rejects(send('c', gzipSync(compressed)), /compressed once/);
    const sparse = sparseHeaders(fileEntry('file', 200_000), []);
    const deep = packBytes(`${'d/'.repeat(40)}file`, '');
    for (const layer of [
      large,
      ...[sparse, deep].map((one) => Buffer.concat([one, endMarker()])),
    ]) {
      const archive = imageArchive(gzipSync(layer), { diffId: sha256(layer) });
      await assert.rejects(send('c', archive), /unpacked image: .* over the limit/);
    }
  });

  it("counts against its own stack's limits, also in concurrent uploads", async (t) => {
    lowerLimit(t, UPLOAD_LIMITS.stackBytes, 300_000);
    const first = upload('d', '1'.repeat(100_000));
    await assert.rejects(upload('d', '2'.repeat(100_000)), /stack d: .* over the limit/);
    await first;
    await upload('e', '2'.repeat(100_000));
    lowerLimit(t, UPLOAD_LIMITS.stackImages, 1);
    assert.match((await lab.engine.images.uploadUsage('d')).Refusal ?? '', /over the limit of 1/);
  });

  it('is collected once it is unused and has waited an hour for its deploy, unless no manager answers', async (t) => {
    const { clock, engine } = lab;
    const [needed] = [await upload('f', 'needed'), await upload('f', 'unused')];
    engine.images.collector.configure({
      enabled: false,
      highPercent: 100,
      lowPercent: 100,
      minAgeMs: 30 * 60_000,
      cacheMaxAgeMs: 0,
    });
    let skipped = 0;
    for (const method of ['now', 'monotonic'] as const) {
      const read = clock[method].bind(clock);
      t.mock.method(clock, method, () => read() + skipped);
    }
    const imagesAfter = async (minutes: number) => {
      skipped += minutes * 60_000;
      await engine.images.collector.collect();
      return (await engine.images.uploadUsage('f')).Images;
    };
    assert.equal(await imagesAfter(30), 2);
    engine.setNeededImages(() => Promise.reject(new Error('no leader')));
    assert.equal(await imagesAfter(60), 2);
    engine.setNeededImages(async (keys) => keys.filter((key) => key === needed.manifest.digest));
    assert.equal(await imagesAfter(20), 1);
    await engine.images.inspect(needed.id);
    engine.setNeededImages(async () => []);
    assert.equal(await imagesAfter(20), 1);
    assert.equal(await imagesAfter(60), 0);
    await engine.images.inspect('busybox');
  });
});
