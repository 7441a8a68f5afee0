import assert from 'node:assert/strict';
import { test } from 'node:test';
import { logLine } from '../../../../common/log/line.ts';

const line = (level: number, event: object) =>
  logLine(JSON.stringify({ level, time: '2026-01-01T00:00:00Z', ...event }), 'journal');

test('an event is one line of the journal, with its priority and its details', () => {
  const event = { module: 'agent', node: 'n1', ms: 12, addr: 'a b', msg: 'session ended' };
  assert.equal(line(30, event), '<6>agent: session ended (node=n1, ms=12, addr="a b")\n');
  assert.deepEqual(
    [10, 20, 30, 40, 50, 60].map((level) => line(level, { msg: 'x' })),
    ['<7>x\n', '<7>x\n', '<6>x\n', '<4>x\n', '<3>x\n', '<2>x\n'],
  );
});

test('text from elsewhere does not make another event', () => {
  assert.equal(line(40, { msg: 'odd\n<0>panic', err: 'a\r\nb' }), '<4>odd <0>panic: a b\n');
});

test('an error that its reader can act on has its hint, an unexpected one its place', () => {
  const known = { code: 'SWM_LOCKED', message: 'locked', hint: 'unlock it', stack: 'x\n    at y' };
  assert.equal(line(50, { msg: 'no start', err: known }), '<3>no start: locked. unlock it\n');
  const unknown = { type: 'TypeError', message: 'bad', stack: 'TypeError: bad\n    at f (a.ts:1)' };
  assert.equal(line(50, { msg: 'no', err: unknown }), '<3>no: bad at f (a.ts:1)\n');
});

test('an error with a numeric code, as gRPC has, is an unexpected one', () => {
  const err = { code: 14, message: 'unavailable', stack: 'Error\n    at f (a.ts:1)' };
  assert.equal(line(40, { msg: 'no', err }), '<4>no: unavailable at f (a.ts:1)\n');
});
