import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { levelsOff } from './growth.ts';

const TOLERANCE = 5;
const CASES: readonly [title: string, at: (i: number) => number, isLevel: boolean][] = [
  ['a constant', () => 100, true],
  ['a warm-up', (i) => 10 * Math.min(i, 20), true],
  ['a quarterly sawtooth', (i) => 10 * (i % 12), true],
  ['a sawtooth of five months', (i) => 10 * (i % 20), true],
  ['a spike at the end', (i) => (i === 47 ? 900 : 100), true],
  ['steady growth', (i) => i, false],
  ['slow growth on a large baseline', (i) => 10_000 + i / 4, false],
  ['growth under a sawtooth', (i) => 10 * (i % 12) + i / 2, false],
  ['growth after an early spike', (i) => (i === 3 ? 900 : i), false],
  ['growth that starts at the half', (i) => Math.max(0, i - 24), false],
];

describe('levelsOff', () => {
  for (const [title, at, isLevel] of CASES) {
    it(`${isLevel ? 'accepts' : 'rejects'} ${title}`, () => {
      const samples = Array.from({ length: 48 }, (_, i) => at(i));
      assert.equal(levelsOff(samples, TOLERANCE), isLevel);
    });
  }

  it('rejects a figure without samples', () => assert.equal(levelsOff([], TOLERANCE), false));
});
