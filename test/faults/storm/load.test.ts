import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually } from '../../support/eventually.ts';
import { Load } from './load.ts';

/** The machine may be busy, and these questions take no time. */
const NEVER_LATE = { paceMs: 1, lateMs: Number.POSITIVE_INFINITY };

test('a probe is asked on while it fails, and the reasons are kept', async () => {
  let asked = 0;
  const ask = async () => {
    if (++asked < 4) throw new Error(asked === 1 ? 'refused' : 'silent');
  };
  const from = performance.now();
  const load = new Load([{ name: 'web', ask }], NEVER_LATE);
  await eventually(() => assert.ok(asked >= 5));
  await load.stop();
  assert.deepEqual(load.errors('web'), ['refused', 'silent']);
  const outage = load.outage('web', from);
  assert.ok(outage > 0 && outage < performance.now() - from);
});

test('a question without an answer holds up no other, and counts once it has failed', async () => {
  let asked = 0;
  let fail = (_: Error) => {};
  const ask = () => {
    asked += 1;
    return asked === 1 ? new Promise((_, reject) => (fail = reject)) : Promise.resolve();
  };
  const load = new Load([{ name: 'web', ask }], NEVER_LATE);
  await eventually(() => assert.ok(asked >= 3));
  assert.equal(load.outage('web', 0), 0);
  fail(new Error('late'));
  await load.stop();
  assert.ok(load.outage('web', 0) > 0);
});
