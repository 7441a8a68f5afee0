import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { pack } from 'tar-stream';
import { TarReader } from '../../../../common/formats/tar/reader.ts';
import {
  endMarker,
  fileEntry,
  headersOf,
  packBytes,
  packEntry,
} from '../../../../common/formats/tar/writer.ts';
import fc from '../../../support/fast-check.ts';

const read = async (tar: Buffer) =>
  (await new TarReader(Readable.from([tar])).members().next()).value.entry;

test('ordinary files have the bytes of 0.2.0, whose hash tags the images of stacks', async () => {
  for (const name of [
    './a',
    `./${'a'.repeat(98)}`,
    `./${'a'.repeat(99)}`,
    `./${'dir/'.repeat(50)}a`,
  ]) {
    const tar = pack();
    tar.entry({ name, mtime: new Date(0) }, 'text');
    tar.finalize();
    assert.deepEqual(Buffer.concat([packBytes(name, 'text'), endMarker()]), await buffer(tar));
  }
});

test('any name, owner, size and time is read back', async () => {
  const name = fc.string({
    unit: fc.constantFrom(...'aaaaaa/\n=\xe4'),
    maxLength: 300,
    size: 'max',
  });
  const fields = fc.record({
    path: name.map((text) => `${text}z`),
    uid: fc.nat(2 ** 32 - 2),
    size: fc.maxSafeNat(),
    mtime: fc.bigInt(-(2n ** 70n), 2n ** 70n).map(String),
  });
  await fc.assert(
    fc.asyncProperty(fields, async (values) => {
      const entry = { ...fileEntry('', 0), ...values };
      assert.deepEqual(await read(headersOf(entry)), entry);
    }),
  );
});

test('GNU tar and BusyBox read large sizes and IDs', () => {
  const input = headersOf({
    ...fileEntry('big', 10_000_000_000),
    uid: 4_000_000_000,
    gid: 300_000,
  });
  for (const { stdout } of [
    spawnSync('tar', ['-tv'], { input }),
    spawnSync('busybox', ['tar', '-tv'], { input }),
  ]) {
    assert.match(`${stdout}`, /4000000000\/300000 +10000000000 .* big/);
  }
});

test('content of the wrong size fails the archive', async () => {
  for (const size of [3, 5]) {
    const member = packEntry(fileEntry('a', size), () => Readable.from([Buffer.from('text')]));
    await assert.rejects(buffer(member), /"a" changed size/);
  }
});

test('a name with a NUL is refused', async () => {
  await assert.rejects(read(packBytes(`${'a'.repeat(100)}\0b`, '')), /invalid name/);
});
