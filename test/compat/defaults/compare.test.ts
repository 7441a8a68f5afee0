import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runFilter } from './bpf.ts';
import { compare, type Fact } from './compare.ts';
import { answersToFacts } from './probe.ts';
import { table } from './table.ts';

const fact = (freedom: Fact['freedom'], topic = 'limits'): Fact[] => [
  { topic, item: 'x', freedom },
];

const verdict = (ours: Fact[], theirs: Fact[]) => compare(ours, theirs).map((row) => row.verdict);

test('ours is weaker as soon as it may one thing more', () => {
  assert.deepEqual(verdict(fact(['a', 'b']), fact(['b', 'a'])), ['same']);
  assert.deepEqual(verdict(fact(['a']), fact(['a', 'b'])), ['stronger']);
  assert.deepEqual(verdict(fact(['a', 'c']), fact(['a', 'b', 'd'])), ['weaker']);
  assert.deepEqual(verdict(fact(2), fact(1)), ['weaker']);
  assert.deepEqual(verdict(fact(1), fact(Infinity)), ['stronger']);
});

test('what one side does not name it does not have, but a path it does not protect', () => {
  assert.deepEqual(verdict(fact(['there']), []), ['weaker']);
  assert.deepEqual(verdict([], fact(['there'])), ['stronger']);
  assert.deepEqual(verdict([], fact([], 'paths of the kernel')), ['weaker']);
});

test('the table counts by topic and shows what differs', () => {
  const rows = [...compare(fact(['a'], 'one'), fact(['a'], 'one')), ...compare(fact(2), fact(1))];
  const lines = table(rows, { all: false });
  assert.deepEqual(lines.slice(2, 4), ['| one | 1 | 0 | 0 |', '| limits | 0 | 0 | 1 |']);
  assert.deepEqual(lines.slice(7), ['| limits: x | 2 | 1 | weaker |']);
  assert.equal(table(rows, { all: true }).length, lines.length + 1);
});

test('answers of a container that did not even reach itself are not taken', () => {
  const answers = 'device\tkvm\tmake,open\nreach\titself\treached\nreach\tits host\t\n';
  assert.deepEqual(
    answersToFacts(answers).map(({ freedom }) => freedom),
    [['make', 'open'], ['reached'], []],
  );
  assert.throws(() => answersToFacts('reach\titself\t\n'), /the probe failed/);
});

test('a filter answers by number, architecture and both halves of an argument', () => {
  const load = (k: number) => ({ code: 0x20, jt: 0, jf: 0, k });
  const equal = (k: number, jt: number, jf: number) => ({ code: 0x15, jt, jf, k });
  const answer = (k: number) => ({ code: 0x06, jt: 0, jf: 0, k });
  const filter = [
    load(4),
    equal(7, 0, 5),
    load(16 + 8),
    equal(5, 0, 3),
    load(16 + 12),
    equal(1, 0, 1),
    answer(1),
    answer(2),
  ];
  const result = (arch: number, argument: bigint) =>
    runFilter(filter, { number: 0, arch, args: [0n, argument] }).result;
  assert.deepEqual(
    [result(7, (1n << 32n) + 5n), result(7, 5n), result(7, 0n), result(8, 5n)],
    [1, 2, 2, 2],
  );
  assert.throws(() => runFilter([load(0)], { number: 0, arch: 0, args: [] }), /without an answer/);
});
