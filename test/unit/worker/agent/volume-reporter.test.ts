import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { SwarmError } from '../../../../common/base/errors.ts';
import { silentLogger } from '../../../../common/log/logger.ts';
import {
  AssignmentsMessage,
  type ReportVolumesRequest,
} from '../../../../proto/gen/swarm/dispatcher.ts';
import { VolumeStamp_State as State } from '../../../../proto/gen/swarm/volumes.ts';
import { VolumeReporter } from '../../../../worker/agent/reports/volume-reporter.ts';
import { seededRandom } from '../../../support/seeded-random.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';
import { FakeVolumes } from './fake-volumes.ts';

async function setUp(t: TestContext, count: number) {
  const clock = new VirtualClock();
  const volumes = new FakeVolumes(seededRandom(1));
  for (let i = 0; i < count; i++) await volumes.create({ name: `v${i}` });
  const reporter = new VolumeReporter({ engine: { volumes }, clock, logger: silentLogger });
  await reporter.start();
  const leader = {
    error: undefined as Error | undefined,
    reports: [] as ReportVolumesRequest[],
    removed: [] as string[],
    async reportVolumes(request: ReportVolumesRequest) {
      if (this.error) throw this.error;
      this.reports.push(request);
    },
    async removedVolumes({ names }: { names: readonly string[] }) {
      this.removed.push(...names);
    },
  };
  const connect = (isUnreported: boolean) => {
    const session = new AbortController();
    const ended = assert.rejects(
      reporter.run(leader, { sessionId: 's', isUnreported }, session.signal),
      { name: 'AbortError' },
    );
    t.after(() => Promise.all([session.abort(), ended]));
    return clock.advance(1);
  };
  const last = () => leader.reports.at(-1)?.volumes[0];
  return { clock, volumes, reporter, leader, connect, last };
}

test('a full report has each volume once, in pages, after the removals', async (t) => {
  const { volumes, leader, connect } = await setUp(t, 1_700);
  for (let i = 0; i < 600; i++) await volumes.remove(`v${i}`, false);
  await volumes.create({ name: 'v599' });
  await connect(true);
  assert.deepEqual(
    leader.reports.map((page) => [
      page.removed.length,
      page.volumes.length,
      page.isFirst,
      page.isLast,
    ]),
    [
      [500, 0, true, false],
      [100, 500, false, false],
      [0, 500, false, false],
      [0, 101, false, true],
    ],
  );
});

test('with a matching digest, only changes are reported', async (t) => {
  const { clock, volumes, reporter, leader, connect, last } = await setUp(t, 3);
  await connect(false);
  await volumes.create({ name: 'new', isProvisional: true });
  await clock.advance(60_000);
  assert.equal(leader.reports.length, 0);
  await volumes.create({ name: 'new' });
  await reporter.flush();
  assert.equal(last()?.name, 'new');
});

test('older managers get the removals, and the rest after their upgrade', async (t) => {
  const { clock, volumes, reporter, leader, connect, last } = await setUp(t, 2);
  leader.error = new SwarmError('SWM_NOT_IMPLEMENTED', 'too old');
  await connect(true);
  await volumes.remove('v0', false);
  await reporter.flush();
  assert.deepEqual(leader.removed, ['v0']);
  await clock.advance(1);
  leader.error = undefined;
  await clock.advance(2_000);
  assert.equal(last()?.name, 'v1');
  assert.ok(leader.reports[0]?.isFirst && leader.reports[0].isLast);
});

test('a flush ends without a session, and when the leader fails', async (t) => {
  const { clock, volumes, reporter, leader, connect } = await setUp(t, 1);
  await volumes.remove('v0', false);
  await reporter.flush();
  leader.error = new Error('no quorum');
  await connect(false);
  await Promise.all([reporter.flush(), clock.advance(2_000)]);
  leader.error = undefined;
  await clock.advance(2_000);
  assert.deepEqual(leader.reports[0]?.removed, ['v0']);
});

test('a stamp change is retried until it is on disk, and only then reported', async (t) => {
  const { clock, volumes, reporter, connect, last } = await setUp(t, 1);
  await connect(false);
  const expected = volumes.stampOf('v0');
  const stamp = { name: 'v0', expected, desired: { ...expected, state: State.SUPERSEDED } };
  volumes.writeError = new Error('ENOSPC');
  await reporter.apply(
    AssignmentsMessage.fromPartial({
      changes: [{ assignment: { item: { $case: 'stamp', stamp } } }],
    }),
  );
  await clock.advance(10_000);
  assert.equal(last(), undefined);
  volumes.writeError = undefined;
  await clock.advance(10_000);
  assert.equal(last()?.stamp?.state, State.SUPERSEDED);
});

test('data that vanishes and returns is reported both times', async (t) => {
  const { clock, volumes, connect, last } = await setUp(t, 1);
  await connect(false);
  const stamp = volumes.stampOf('v0');
  volumes.contents.delete('v0');
  await volumes.stamps.verify('v0');
  await clock.advance(1);
  assert.deepEqual(last(), { name: 'v0', stamp: undefined });
  volumes.contents.set('v0', []);
  await clock.advance(10_000);
  assert.deepEqual(last(), { name: 'v0', stamp });
});
