import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withCauses } from '../../../../../swarmd/diagnostics/doctor/causes.ts';
import { groupedByCause } from '../../../../../swarmd/diagnostics/problems.ts';
import { A, B, facts, seen } from '../trace/builders.ts';

const problem = (what: string) => ({ what, advice: `About ${what}` });

test('problems with the same cause are merged', () => {
  const [route, rule] = [problem('A route leads astray.'), problem('A rule drops it.')];
  const told = groupedByCause([
    { problem: problem('a cannot reach b.'), causes: [route] },
    { problem: problem('The clock is wrong.'), causes: [] },
    { problem: problem('b cannot reach a.'), causes: [route, rule] },
  ]);
  assert.deepEqual(told, [
    { ...route, what: 'a cannot reach b. b cannot reach a. A route leads astray.' },
    problem('The clock is wrong.'),
    rule,
  ]);
});

test('the rule that drops large packets alone, or TCP, is named', async () => {
  const events = [seen(B, '', 'dropped', undefined, { by: { chain: 'chain c', rule: 'drop' } })];
  const tracing = { follow: async () => facts({ events }) };
  const ways = { balancer: 'lb_n', ways: [{ nodeId: B, address: '10.0.1.4' }] };
  for (const flaw of ['size', 'tcp']) {
    const path = { from: { id: A, ways }, to: { id: B, ways }, flaw };
    const [found] = await withCauses(tracing as never, [
      { problem: { what: 'Lost.', advice: '' }, path } as never,
    ]);
    assert.match(found?.what ?? '', /^Lost\. The rule "drop" in chain c on b/);
  }
});

test('one cause is stated once, whichever probe or node met it', () => {
  const dropped = (n: number) => ({
    problem: problem(`Probe ${n} failed.`),
    causes: [problem(`The rule on b drops the packets, from 10.0.1.${n} to 10.0.1.9.`)],
  });
  const missing = (where: string) => ({
    ...{ problem: problem(`${where} lacks web.1.`), causes: [] },
    repeat: { kind: 'web.1', where },
  });
  assert.deepEqual(
    groupedByCause([...[1, 2].map(dropped), ...['a', 'b', 'c'].map(missing)]).map(
      ({ what }) => what,
    ),
    [
      'Probe 1 failed. Probe 2 failed. The rule on b drops the packets, from 10.0.1.1 to 10.0.1.9.',
      'a lacks web.1. The same applies to b, c.',
    ],
  );
});
