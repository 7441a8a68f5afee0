import assert from 'node:assert/strict';
import { test } from 'node:test';
import { damagedFile } from '../../../../../common/system/storage/damage.ts';
import * as is from '../../../../../common/system/storage/shape.ts';
import { StoredFormat } from '../../../../../common/system/storage/stored-format.ts';

const format = new StoredFormat({
  migrations: [
    ({ port }: { port: number }) => ({ ports: [port] }),
    ({ ports }: { ports: number[] }) => ({ ports: ports.map((port) => ({ port })) }),
  ],
  shape: is.object({ ports: is.listOf(is.object({ port: is.number })) }),
});
const source = { name: 'f', damaged: (what: string) => damagedFile('f', what, { hint: '' }) };
const load = (stored: unknown) => format.load(() => stored, source);
const CURRENT = { ports: [{ port: 80 }] };

test('content of every version is migrated to the current one', () => {
  assert.deepEqual(load({ port: 80 }), CURRENT);
  assert.deepEqual(load({ version: 1, port: 80 }), CURRENT);
  assert.deepEqual(load({ version: 2, ports: [80] }), CURRENT);
  assert.deepEqual(format.stamp(CURRENT), { version: 3, ...CURRENT });
  assert.deepEqual(load(format.stamp(CURRENT)), CURRENT);
});

test('unknown fields of a known version are kept', () => {
  const content = { ports: [{ port: 80, name: 'http' }], later: true };
  assert.deepEqual(load({ version: 3, ...content }), content);
});

test('a newer version is refused before its content is looked at', () => {
  assert.throws(() => load({ version: 4, ports: 'other' }), {
    code: 'SWM_NEWER_FORMAT',
    message: 'a newer release of swarmd wrote f (format 4, this release supports 3)',
    hint: /Install that release/,
  });
});

test('invalid content is damage, and the error names the field', () => {
  const cases: [unknown, RegExp][] = [
    [null, /it is not an object/],
    [{ version: 0 }, /version is not a version number/],
    [{ version: '3' }, /version is not a version number/],
    [{ version: 3 }, /ports is missing/],
    [{ version: 3, ports: [{ port: 1 }, { port: '2' }] }, /ports\[1\]\.port is not a number/],
    [{ version: 1 }, /ports\[0\]\.port is missing/],
    [{ version: 2, ports: 7 }, /^f is damaged/],
  ];
  for (const [stored, message] of cases) {
    assert.throws(() => load(stored), { code: 'SWM_DAMAGED', message });
  }
});
