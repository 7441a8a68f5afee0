import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type DayRule, explicitForms } from '../../../../../common/formats/cron/day-rule.ts';
import { Schedule } from '../../../../../common/formats/cron/schedule.ts';
import { serviceWarnings } from '../../../../../manager/admission/stored-problems.ts';
import { cronSettingsOf, withStatus } from '../../../../../manager/workloads/cron/advance.ts';
import { UpdateServiceRequest_Rollback as Rollback } from '../../../../../proto/gen/swarm/control.ts';
import { Node } from '../../../../../proto/gen/swarm/objects.ts';
import { NodeRole } from '../../../../../proto/gen/swarm/types.ts';
import { StackBench } from '../../stacks/bench.ts';
import { service } from '../../stacks/models.ts';
import { JobBench } from './bench.ts';

/** The first four days from Friday, 1 January 2027. */
function daysOf(schedule: Schedule): string {
  let time = Date.UTC(2027, 0) - 1;
  return Array.from({ length: 4 }, () => {
    time = schedule.next(time);
    return new Date(time).getUTCDate();
  }).join();
}

test('both day fields must match if one starts with a star', () => {
  const days = (text: string, rule?: DayRule) => daysOf(new Schedule(text, 'UTC', rule));
  assert.equal(days('0 0 2 * 5'), '1,2,8,15');
  for (const [text, vixie, legacy] of [
    ['0 0 */1 * 5', '1,8,15,22', '1,2,3,4'],
    ['0 0 0 */2 * FRI', '1,15,29,5', '1,3,5,7'],
    ['0 0 1-7 * */7', '3,7,7,4', '1,2,3,4'],
  ] as const) {
    const { both, either } = explicitForms(text);
    assert.deepEqual([days(text), days(both, 'legacy')], [vixie, vixie]);
    assert.deepEqual([days(text, 'legacy'), days(either)], [legacy, legacy]);
  }
});

test('a schedule of 0.2.0 keeps its days, with a warning, until it is edited', async () => {
  const bench = await JobBench.start({ schedule: '0 0 */1 * 5' });
  const { store } = bench.sim;
  const job = () => bench.sim.service(bench.id);
  const expect = (days: string, warnings: number) => {
    assert.equal(daysOf(cronSettingsOf(job())!.schedule), days);
    assert.equal(store.view((tx) => serviceWarnings(tx, job().spec)).length, warnings);
  };
  const rollBack = () =>
    bench.control.updateService({
      serviceId: bench.id,
      version: job().meta?.version,
      spec: job().spec!,
      rollback: Rollback.PREVIOUS,
    });
  expect('1,8,15,22', 0);
  await store.update((tx) => tx.update('service', withStatus(job(), { vixieSchedules: [] })));
  await bench.update({ timeout: '1h', schedule: '0  0 */1 * 5' }, { forceUpdate: 1 });
  expect('1,2,3,4', 1);
  await bench.update({ schedule: '0 1 */1 * 5' });
  expect('1,8,15,22', 0);
  await rollBack();
  expect('1,2,3,4', 1);
  await rollBack();
  expect('1,8,15,22', 0);
  await assert.rejects(bench.update({ schedule: '0 0 30 2 */2' }), /matches no date/);
});

test('a schedule that an older manager would read differently is refused', async () => {
  const bench = await JobBench.start({ schedule: '@daily' });
  const old = Node.fromPartial({
    id: 'old',
    role: NodeRole.MANAGER,
    description: { featureLevel: 2, engine: { engineVersion: '0.2.0' } },
  });
  await bench.sim.store.update((tx) => tx.create('node', old));
  await assert.rejects(bench.update({ schedule: '0 0 */2 * 5' }), /requires feature level 3/);
  await bench.update({ schedule: '0 0 */2 * +5' });
});

test("a stack's schedule of 0.2.0 keeps its days through redeploys and a rollback", async (t) => {
  const bench = await StackBench.start(t);
  const job = () => bench.service('job')!;
  const days = () => daysOf(cronSettingsOf(job())!.schedule);
  const deploy = async (schedule: string, image = 'one') => {
    const annotations = { name: 'app_job', labels: { 'swarm.cron.schedule': schedule } };
    const plan = await bench.submit([
      service('job', { image, isJob: true, spec: { annotations } }),
    ]);
    await bench.settle();
    return [days(), plan.warnings.length];
  };
  await deploy('0 0 */1 * 5');
  await bench.plane.store.update((tx) =>
    tx.update('service', withStatus(job(), { vixieSchedules: [] })),
  );
  assert.deepEqual(await deploy('0 0 */1 * 5'), ['1,2,3,4', 1]);
  assert.deepEqual(await deploy('0 0 */1 * 5', 'two'), ['1,2,3,4', 1]);
  assert.deepEqual(await deploy('0 1 */1 * 5'), ['1,8,15,22', 0]);
  await bench.rollback();
  assert.equal(days(), '1,2,3,4');
});
