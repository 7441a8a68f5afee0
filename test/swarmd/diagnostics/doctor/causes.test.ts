import assert from 'node:assert/strict';
import { test } from 'node:test';
import { groupedByCause, withCauses } from '../../../../swarmd/diagnostics/doctor/causes.ts';
import { A, B, facts, seen } from '../trace/builders.ts';

const trouble = (what: string) => ({ what, advice: `About ${what}` });

test('what has one cause is told once, with all that it does', () => {
  const [route, rule] = [trouble('A route leads astray.'), trouble('A rule drops it.')];
  const told = groupedByCause([
    { trouble: trouble('a cannot reach b.'), causes: [route] },
    { trouble: trouble('The clock is wrong.'), causes: [] },
    { trouble: trouble('b cannot reach a.'), causes: [route, rule] },
  ]);
  assert.deepEqual(told, [
    { ...route, what: 'a cannot reach b. b cannot reach a. A route leads astray.' },
    trouble('The clock is wrong.'),
    rule,
  ]);
});

test('the rule that drops large packets alone, or TCP, is named', async () => {
  const sightings = [seen(B, '', 'dropped', undefined, { by: { chain: 'chain c', rule: 'drop' } })];
  const tracing = { follow: async () => facts({ sightings }) };
  const ways = { balancer: 'lb_n', ways: [{ nodeId: B, address: '10.0.1.4' }] };
  for (const flaw of ['size', 'tcp']) {
    const way = { from: { id: A, ways }, to: { id: B, ways }, flaw };
    const [found] = await withCauses(tracing as never, [
      { trouble: { what: 'Lost.', advice: '' }, way } as never,
    ]);
    assert.match(found?.what ?? '', /^Lost\. The rule "drop" in chain c on b/);
  }
});
