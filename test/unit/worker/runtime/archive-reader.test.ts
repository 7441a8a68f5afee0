import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createGzip } from 'node:zlib';
import { pack } from 'tar-stream';
import { readArchive } from '../../../../worker/runtime/image/archive/reader.ts';
import type { ContentStore } from '../../../../worker/runtime/image/store/content.ts';

const nowhere = {} as ContentStore;

/** A compressed archive of `count` files of `size` bytes each. */
function archive(count: number, size: number): AsyncIterable<Buffer> {
  const tar = pack();
  let left = count;
  const next = () => {
    left -= 1;
    if (left < 0) tar.finalize();
    else tar.entry({ name: `${left}.json` }, Buffer.alloc(size, ' '), next);
  };
  next();
  return tar.pipe(createGzip({ level: 1 })) as AsyncIterable<Buffer>;
}

test('documents of an archive are kept, as long as they can be those of images', async () => {
  const { documents } = await readArchive(nowhere, archive(100, 1000), 'lease');
  assert.equal(documents.size, 100);
  // A few hundred kilobytes, that would become 70 MiB of memory.
  await assert.rejects(readArchive(nowhere, archive(10, 7 << 20), 'lease'), {
    code: 'SWM_INVALID_ARGUMENT',
    message: /archive: \d+ bytes is over the limit of 67108864 bytes/,
  });
});
