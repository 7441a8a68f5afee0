import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../support/seeded-random.ts';
import { FAULTS, planRounds } from './plan.ts';

const hosts = ['manager-1', 'manager-2', 'manager-3', 'worker-1', 'worker-2'];
const plan = (seed: number, rounds: number = FAULTS.length) =>
  planRounds(seededRandom(seed), { hosts, rounds });

test('a seed stands for the same rounds, and another one for others', () => {
  assert.deepEqual(plan(1), plan(1));
  assert.notDeepEqual(plan(1), plan(2));
});

test('with as many rounds as there are faults each of them comes', () => {
  for (let seed = 1; seed <= 20; seed++) {
    const kinds = new Set(plan(seed).flatMap(({ strikes }) => strikes.map(({ kind }) => kind)));
    assert.deepEqual([...kinds].sort(), [...FAULTS].sort());
  }
});

test('a round strikes one host, or two different ones', () => {
  const rounds = plan(1, 200);
  const pairs = rounds.filter(({ strikes }) => strikes.length === 2);
  assert.ok(pairs.length > 20 && pairs.length < 80);
  for (const { strikes } of pairs) assert.notEqual(strikes[0]!.host, strikes[1]!.host);
  for (const host of hosts) {
    assert.ok(rounds.some(({ strikes }) => strikes.some((strike) => strike.host === host)));
  }
});

test('a single fault is what every round has when only it is asked for', () => {
  const rounds = planRounds(seededRandom(1), { hosts, rounds: 30, faults: ['link'] });
  assert.ok(rounds.every(({ strikes }) => strikes.length === 1 && strikes[0]!.kind === 'link'));
});
