import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Repository } from '../../../../worker/runtime/image/registry/registry.ts';
import { manifestOf } from '../../../../worker/runtime/image/store/documents.ts';
import { parseReference } from '../../../../worker/runtime/image/store/reference.ts';
import { MediaType } from '../../../../worker/runtime/image/store/types.ts';
import {
  ImageSource,
  type ImageSourceComponents,
} from '../../../../worker/runtime/image/transfer/image-source.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

test('a node waits for the registry of a built image once, until that registry supplies one', async () => {
  const clock = new VirtualClock();
  const manifest = manifestOf(
    Buffer.from(JSON.stringify({ mediaType: MediaType.ociManifest, config: {}, layers: [] })),
  );
  const components = {
    clock,
    builtRepositories: new Set(),
    content: { info: async () => undefined },
    exchange: { document: async () => ({ data: manifest.data, nodeId: 'peer' }) },
  } as unknown as ImageSourceComponents;
  const waited = async (tag: string, answer = new Promise(() => {})) => {
    const repository = { manifest: () => answer } as unknown as Repository;
    const start = clock.monotonic();
    const reference = parseReference(`app:${tag}@${manifest.descriptor.digest}`);
    const done = new ImageSource(components, { repository })
      .top(reference)
      .then(() => clock.monotonic() - start);
    await clock.advance(0);
    await clock.advance(1_000);
    return done;
  };
  const built = '0123456789ab';
  assert.deepEqual(
    [await waited(built), await waited(built), await waited('v1')],
    [1_000, 0, 1_000],
  );
  await waited(built, Promise.resolve(manifest));
  assert.equal(await waited(built), 1_000);
});
