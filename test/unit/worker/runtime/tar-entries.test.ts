import assert from 'node:assert/strict';
import { buffer, text } from 'node:stream/consumers';
import { test } from 'node:test';
import { pack } from 'tar-stream';
import { tarEntries } from '../../../../worker/runtime/image/archive/tar-entries.ts';

const CONTENT = 'FROM busybox';

/** Two files, and all that a tar ends with. */
async function archive(): Promise<Buffer> {
  const tar = pack();
  tar.entry({ name: 'a' }, 'a');
  tar.entry({ name: 'Dockerfile' }, CONTENT);
  tar.finalize();
  return buffer(tar);
}

async function read(tar: Buffer): Promise<string[]> {
  const files: string[] = [];
  // In small pieces, as they come from a socket.
  const pieces = async function* () {
    for (let at = 0; at < tar.length; at += 100) yield tar.subarray(at, at + 100);
  };
  for await (const { content, entry } of tarEntries(pieces())) {
    files.push(`${entry.path}: ${await text(content)}`);
  }
  return files;
}

test('a tar may end with the last byte of its last file', async () => {
  const tar = await archive();
  const end = tar.indexOf(CONTENT) + CONTENT.length;
  const files = ['a: a', `Dockerfile: ${CONTENT}`];
  assert.deepEqual(await read(tar), files);
  assert.deepEqual(await read(tar.subarray(0, end)), files);
  const why = /it is truncated/;
  for (const early of [end - 1, end - CONTENT.length, end - CONTENT.length - 100]) {
    await assert.rejects(read(tar.subarray(0, early)), why, String(early));
  }
});
