import assert from 'node:assert/strict';
import { PassThrough, Readable } from 'node:stream';
import { test } from 'node:test';
import { readJsonLines } from '../../../../common/async/json-lines.ts';
import { jsonLines } from '../../../../swarmd/node-rpc/response.ts';

const read = (answer: Readable) => Readable.from(jsonLines(answer)).toArray();

test('values do not depend on chunk boundaries', async () => {
  const text = Buffer.from('{"a":"ä"}\r\n\n[2]\n{"last":3}');
  for (let at = 0; at <= text.length; at++) {
    const values = await read(Readable.from([text.subarray(0, at), text.subarray(at)]));
    assert.deepEqual(values, [{ a: 'ä' }, [2], { last: 3 }]);
  }
});

test('invalid JSON or an overlong line is an error and closes the response', async () => {
  for (const text of ['hello\n', ' '.repeat(5 * 1024 * 1024)]) {
    const answer = new PassThrough();
    answer.write(text);
    await assert.rejects(read(answer), /not valid JSON|line exceeds 4194304 bytes/);
    assert.ok(answer.destroyed);
  }
});

test('an overlong line is an error even if its line feed is in the same chunk', async () => {
  const line = Buffer.from(`"${'x'.repeat(5 * 1024 * 1024)}"\n`);
  await assert.rejects(read(Readable.from([line])), /line exceeds/);
});

test('short lines count towards the limit of the whole stream', async () => {
  const values = readJsonLines(
    Readable.from(['1\n', '2\n', '3\n'].map((line) => Buffer.from(line))),
    { maxBytes: 5 },
  );
  await assert.rejects(Readable.from(values).toArray(), /stream exceeds 5 bytes/);
});
