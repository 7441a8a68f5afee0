import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseArguments } from './arguments.ts';

const parse = (line: string) => parseArguments(line.split(' '));

test('--changed takes the next word as its revision, and HEAD without one', () => {
  const lines = ['cron', '--changed', '--changed --list', '--changed main cron', '--changed=v1'];
  assert.deepEqual(
    lines.map((line) => parse(line).since),
    [undefined, 'HEAD', 'HEAD', 'main', 'v1'],
  );
  assert.deepEqual(parse('why --changed main cron').filters, ['why', 'cron']);
});

test('an unknown option and a malformed time are errors', () => {
  assert.equal(parse('--start-by 2030-01-31T12:00:00+00:00').startBy, Date.UTC(2030, 0, 31, 12));
  assert.throws(() => parse('--change'), /Unknown option '--change'/);
  for (const time of ['50', 'soon', '2030-13-45'])
    assert.throws(() => parse(`--start-by ${time}`), /takes a time such as/);
});
