import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { checksumOf, FIELDS, paddingOf, TAR_BLOCK } from '../../../../common/formats/tar/format.ts';
import { TarReader } from '../../../../common/formats/tar/reader.ts';
import { ARCHIVE_LIMITS } from '../../../../common/limits/image.ts';

function member(flag: string, body = ''): Buffer {
  const header = Buffer.alloc(TAR_BLOCK);
  header.write('name');
  header.write(flag, FIELDS.flag[0]);
  header.write(body.length.toString(8), FIELDS.size[0]);
  header.write(checksumOf(header).toString(8), FIELDS.checksum[0]);
  return Buffer.concat([header, Buffer.from(body), Buffer.alloc(paddingOf(body.length))]);
}

test('the global headers of an archive share one size limit', async () => {
  const size = Math.floor(ARCHIVE_LIMITS.records.max * 0.6);
  const withGlobal = (key: string) => [
    member('g', `${`${size} ${key}=`.padEnd(size - 1, 'x')}\n`),
    member('0'),
  ];
  async function count(keys: string[]): Promise<number> {
    const input = Readable.from([...keys.flatMap(withGlobal), Buffer.alloc(2 * TAR_BLOCK)]);
    let members = 0;
    for await (const _ of new TarReader(input).members()) members++;
    return members;
  }
  assert.equal(await count(['a']), 1);
  await assert.rejects(count(['a', 'b']), /archive entry/);
});
