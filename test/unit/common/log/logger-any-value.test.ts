import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { LogReader } from '../../../../common/log/line.ts';
import { createLogger, type Logger } from '../../../../common/log/logger.ts';
import fc from '../../../support/fast-check.ts';

const READERS: readonly LogReader[] = ['program', 'journal', 'terminal'];
const LINE_MAX = 1_000_000;

function fail(): never {
  throw new Error('from the value');
}

function revoked(): object {
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  return proxy;
}

function nested(levels: number, wrap: (inner: unknown) => unknown): unknown {
  let value: unknown = 'core';
  for (let level = 0; level < levels; level++) value = wrap(value);
  return value;
}

const awkward = fc.constantFrom<() => unknown>(
  () => Symbol('symbol'),
  () => fail,
  () => revoked(),
  () => new Proxy({}, { get: fail, ownKeys: fail, getPrototypeOf: fail }),
  () => ({ toJSON: fail }),
  () => ({ toString: fail, valueOf: fail }),
  () => new Date(Number.NaN),
  () => new DOMException('aborted', 'AbortError'),
  () => Object.freeze(new Error('frozen')),
  () => 'a\n<0>b\r\u001b[2J %s %d %j %o',
  () => ' '.repeat(2_000_000),
  () => new Array(2 ** 32 - 1),
  () => Buffer.alloc(2_000_000),
  () => nested(20_000, (inner) => ({ inner })),
  () => nested(100, (inner) => [inner, inner]),
  () => nested(100, (cause) => new Error('caused', { cause })),
);
const fieldName = fc.oneof(
  fc.constantFrom('err', 'msg', 'module', 'level', 'time', 'code', 'message', 'stack', 'hint'),
  fc.constantFrom('cause', 'errors', 'toJSON', 'toString', 'hasOwnProperty', '__proto__'),
  fc.string(),
);
const plain = fc.anything({
  withBigInt: true,
  withMap: true,
  withNullPrototype: true,
  maxDepth: 2,
});

/** Makers of values, since fast-check could not print the values themselves. */
const { anyValue } = fc.letrec<{ anyValue: () => unknown; composed: () => unknown }>((tie) => ({
  anyValue: fc.oneof(
    { maxDepth: 3 },
    plain.map((value) => () => value),
    awkward,
    tie('composed'),
    tie('composed'),
  ),
  composed: fc
    .tuple(
      fc.constantFrom<() => object>(Object, Array, Error, () => new AggregateError([])),
      fc.array(fc.tuple(fieldName, fc.oneof(fc.constantFrom('cycle', 'throw'), tie('anyValue'))), {
        maxLength: 4,
      }),
    )
    .map(([create, fields]) => () => {
      const object = create();
      for (const [name, make] of fields) {
        const value = typeof make === 'function' ? make() : object;
        const get = make === 'throw' ? fail : () => value;
        Reflect.defineProperty(object, name, { get, enumerable: true, configurable: true });
      }
      return object;
    }),
}));

function capture(reader: LogReader): { logger: Logger; lines: string[] } {
  const lines: string[] = [];
  return { logger: createLogger('info', reader, { write: (line) => lines.push(line) }), lines };
}

for (const reader of READERS) {
  test(`any value in any position is one line of its level, for a ${reader}`, () => {
    const property = fc.property(anyValue, (make) => {
      const { logger, lines } = capture(reader);
      const value = make() as never;
      logger.warn(value);
      logger.warn({ err: value });
      logger.warn({ detail: value }, 'text');
      logger.warn({}, value);
      logger.warn('%s %d %j', value, value, value);
      logger.child(value).child({ module: value }).child({ module: 'inner' }).warn('text');
      logger.child({}, { serializers: { detail: fail } }).warn({ detail: [value] }, 'text');
      assert.equal(lines.length, 7);
      for (const line of lines) {
        assert.ok(line.length < LINE_MAX, `${line.length} characters`);
        assert.equal(line.indexOf('\n'), line.length - 1);
        if (reader === 'program') assert.equal(JSON.parse(line).level, 40);
        else assert.match(line, /^(<4>|WARN {2})\P{Cc}*\n$/u);
      }
    });
    fc.assert(property, { numRuns: 60 });
  });
}

test('an error keeps its causes and its numeric code, and a cycle keeps what surrounds it', () => {
  const cause = Object.assign(new Error('14 UNAVAILABLE'), { code: 14 });
  const err = Object.assign(new TypeError('no session', { cause }), { code: 14 });
  const node: Record<string, unknown> = { index: 7n };
  node['self'] = node;
  const [program, journal] = (['program', 'journal'] as const).map((reader) => {
    const { logger, lines } = capture(reader);
    logger.error({ err, node }, 'failed');
    return lines.join('');
  });
  const { stack, ...logged } = JSON.parse(program ?? '').err;
  assert.deepEqual(logged, { type: 'TypeError', message: 'no session: 14 UNAVAILABLE', code: 14 });
  assert.match(stack, /\ncaused by: Error: 14 UNAVAILABLE\n/);
  assert.match(
    journal ?? '',
    /^<3>failed: no session: 14 UNAVAILABLE at .*\(node={"index":"7","self":"\[circular]"}\)\n$/,
  );
});
