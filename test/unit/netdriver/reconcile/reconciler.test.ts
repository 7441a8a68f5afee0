import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { sleep } from '../../../../common/async/clock.ts';
import { silentLogger } from '../../../../common/log/logger.ts';
import { Reconciler, type Repair } from '../../../../netdriver/reconcile/reconciler.ts';
import { onEnd } from '../../../support/cleanup.ts';
import { seededRandom } from '../../../support/seeded-random.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

const repair = (kind: string): Repair => ({ kind, what: 'it was gone', netns: '' });

test('a burst of notifications is one comparison, soon after it began', async (t) => {
  const { clock, reconciler, comparisons } = await start(t);
  assert.equal(comparisons(), 1, 'the one at the start');
  for (let i = 0; i < 15; i++) {
    reconciler.trigger();
    await clock.advance(10);
  }
  assert.equal(comparisons(), 1);
  await clock.advance(100);
  assert.equal(comparisons(), 2);
  await clock.advance(1_000);
  assert.equal(comparisons(), 2);
});

test('notifications without end do not put it off', async (t) => {
  const { clock, reconciler, comparisons } = await start(t);
  for (let i = 0; i < 100; i++) {
    reconciler.trigger();
    await clock.advance(10);
  }
  assert.ok(comparisons() >= 5 && comparisons() <= 7, `${comparisons()} in a second`);
});

test('long comparisons without end take a small part of the time', async (t) => {
  const clock = new VirtualClock();
  const compare = async () => {
    await sleep(clock, 30);
    return [];
  };
  const { comparisons } = await start(t, compare, () => true, clock);
  await clock.advance(10_000);
  assert.ok(comparisons() >= 10 && comparisons() <= 17, `${comparisons()} in ten seconds`);
});

test('it compares now and then though nothing was notified', async (t) => {
  const { clock, comparisons } = await start(t);
  await clock.advance(119_000);
  assert.equal(comparisons(), 1);
  await clock.advance(121_000);
  assert.ok(comparisons() >= 2);
  await clock.advance(2_400_000);
  assert.ok(comparisons() >= 11 && comparisons() <= 21, `${comparisons()}`);
});

test('a notification during a comparison leads to another one', async (t) => {
  let calls = 0;
  const { clock } = await start(t, async (reconciler) => {
    calls += 1;
    if (calls === 1) reconciler.trigger();
    return [];
  });
  await clock.advance(200);
  assert.equal(calls, 2);
});

test('each repair is counted by its kind', async (t) => {
  const { counted } = await start(t, async () => [repair('table'), repair('route')]);
  assert.deepEqual(counted, ['table', 'route']);
});

test('a comparison that failed is made again after a second', async (t) => {
  let calls = 0;
  const { clock, counted } = await start(t, async () => {
    calls += 1;
    if (calls < 3) throw new Error('the kernel is busy');
    return [repair('table')];
  });
  await clock.advance(999);
  assert.equal(calls, 1);
  await clock.advance(1_001);
  assert.equal(calls, 3);
  assert.deepEqual(counted, ['table']);
});

test('where the kernel cannot be asked for news, it compares all the same', async (t) => {
  const hasNews = () => {
    throw new Error('too many open files');
  };
  const { clock, comparisons } = await start(t, undefined, hasNews);
  await clock.advance(241_000);
  assert.ok(comparisons() >= 2);
});

test('news lead to a comparison within a second', async (t) => {
  const news = [false, true];
  const { clock, comparisons } = await start(t, undefined, () => news.shift() ?? false);
  await clock.advance(1_000);
  assert.equal(comparisons(), 2);
});

async function start(
  t: TestContext,
  compare: (reconciler: Reconciler) => Promise<Repair[]> = async () => [],
  hasNews = () => false,
  clock = new VirtualClock(),
) {
  const counted: string[] = [];
  let calls = 0;
  const reconciler: Reconciler = new Reconciler({
    clock,
    random: seededRandom(1),
    logger: silentLogger,
    hasNews,
    compare: () => {
      calls += 1;
      return compare(reconciler);
    },
    onRepair: ({ kind }) => counted.push(kind),
  });
  await reconciler.start();
  onEnd(t, () => reconciler.stop());
  await clock.advance(0);
  return { clock, reconciler, counted, comparisons: () => calls };
}
