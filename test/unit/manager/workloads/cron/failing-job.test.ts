import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Transaction } from '../../../../../manager/store/transaction.ts';
import { ServiceSpec } from '../../../../../proto/gen/swarm/specs.ts';
import { JobBench } from './bench.ts';

test('a cron job that always fails does not delay the run of another', async (t) => {
  const bench = await JobBench.start({ schedule: '* * * * *' });
  const { spec } = bench.sim.service(bench.id);
  await bench.sim.run(700);
  const annotations = { ...spec?.annotations, name: 'broken' };
  const { service } = await bench.control.createService({
    spec: ServiceSpec.fromPartial({ ...spec, annotations }),
  });
  let failures = 0;
  const { get } = Transaction.prototype;
  t.mock.method(
    Transaction.prototype,
    'get',
    function (this: Transaction, kind: 'service', id: string) {
      if (id === service?.id) throw new Error(`failure ${++failures}`);
      return get.call(this, kind, id);
    },
  );
  await bench.outage(0);
  await bench.sim.run(59_350);
  assert.equal(bench.runs.length, 1);
  assert.equal(failures, 6);
});
