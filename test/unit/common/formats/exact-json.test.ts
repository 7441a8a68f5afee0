import assert from 'node:assert/strict';
import { test } from 'node:test';
import { durationNs, nsToDuration } from '../../../../common/formats/duration.ts';
import { parseJson, stringifyJson } from '../../../../common/formats/json/exact.ts';
import { exactInteger, incremented } from '../../../../common/formats/json/large-integer.ts';
import { TaskSpec, Ulimit } from '../../../../proto/gen/swarm/specs.ts';
import fc from '../../../support/fast-check.ts';

const uint64 = fc.bigInt({ min: 0n, max: 2n ** 64n - 1n });
const int64 = fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n });

test('64-bit integers keep their digits in JSON, and strings stay strings', () => {
  fc.assert(
    fc.property(uint64, int64, fc.string(), (a, b, text) => {
      const string = JSON.stringify(`${text}":${a}\\`);
      const json = `{"a":${a},"list":[${b},${string},"${a}",0.5,null],"__proto__":${b}}`;
      assert.equal(stringifyJson(parseJson(json)), json);
    }),
  );
  assert.deepEqual(parseJson('[1.17985469263267413,17985469263267413e-16]'), [
    Number('1.17985469263267413'),
    Number('1.7985469263267413'),
  ]);
});

test('they keep their digits in protobuf and in durations', () => {
  fc.assert(
    fc.property(uint64, int64, (unsigned, signed) => {
      const task = TaskSpec.fromPartial({ forceUpdate: exactInteger(unsigned) });
      assert.equal(`${TaskSpec.decode(TaskSpec.encode(task).finish()).forceUpdate}`, `${unsigned}`);
      const ulimit = Ulimit.fromPartial({ soft: exactInteger(signed) });
      assert.equal(Ulimit.decode(Ulimit.encode(ulimit).finish()).soft, ulimit.soft);
      const ns = unsigned / 2n;
      assert.equal(`${durationNs(nsToDuration(exactInteger(ns)))}`, `${ns}`);
    }),
  );
});

test('a counter changes with every increment', () => {
  assert.equal(incremented(1), 2);
  assert.equal(`${incremented(2 ** 53)}`, '9007199254740993');
  assert.equal(incremented(exactInteger('9007199254740993')), 2 ** 53 + 2);
  assert.equal(incremented(exactInteger(2n ** 64n - 1n)), 0);
});
