import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { sleep } from '../../../../common/async/clock.ts';
import { diagnose } from '../../../../manager/health/findings/diagnose.ts';
import { checkSite } from '../../../../manager/health/findings/routes/site-report.ts';
import { imageOf } from '../../../../manager/model/specs/specs.ts';
import { isRunnable, isRunning, stateSince } from '../../../../manager/model/tasks/tasks.ts';
import { web } from '../workloads/canary/bench.ts';
import { StackBench } from './bench.ts';
import { service } from './models.ts';

const AUTOMATIC = { rollbackOnFailure: true };

const front = (labels = {}, image = 'front') =>
  web({
    policy: '',
    replicas: 1,
    image,
    labels: { 'swarm.update.response-timeout': '10s', ...labels },
  });
const site = (image: string, labels = {}) => [front(labels), service('api', { image })];

/** The routed `web` passes on what `api` answers: 500 for the image `http500`, unless `outage` overrides it. */
async function start(t: TestContext, image = 'v1', startupMs = 0) {
  const bench = await StackBench.start(t, 1);
  const { plane } = bench;
  const world = { outage: (): number | undefined => undefined, requests: 0 };
  plane.sendProbe = async () => {
    world.requests++;
    const serviceId = bench.service('api')?.id ?? '';
    const task = plane.store
      .view((tx) => tx.find('task', { serviceId }))
      .findLast((one) => isRunnable(one) && isRunning(one));
    const own =
      task && plane.clock.now() - stateSince(task) >= startupMs
        ? Number(/^http(\d+)/.exec(imageOf(task.spec))?.[1] ?? 200)
        : 502;
    return { status: world.outage() ?? own };
  };
  await bench.deploy(site(image));
  const view = plane.store.view.bind(plane.store);
  return Object.assign(bench, {
    world,
    check: (recovered: string[] = []) =>
      plane.during(
        checkSite(
          { clock: plane.clock, view, probeSite: plane.control.probeSite },
          { stacks: ['app'], services: [], recovered, waits: true },
          t.signal,
        ),
      ),
    async why(wanted = 'route-probe-failed') {
      const { answers } = await plane.during(
        plane.control.probeSite({
          serviceIds: [bench.service('web')?.id ?? ''],
          keepsWorst: false,
        }),
      );
      const raft = { members: [], hasLeader: true };
      const { findings } = await diagnose(
        { clock: plane.clock, view, raft, answers },
        { type: 'stack', name: 'app' },
      );
      return findings
        .filter(({ kind }) => kind === wanted)
        .map((one) => [one.severity, one.summary, ...one.details, one.advice].join(' | '))
        .join();
    },
  });
}

for (const status of [500, 502, 400, 404]) {
  test(`a backend that answers ${status} fails every deploy until it is repaired`, async (t) => {
    const bench = await start(t);
    const failure = new RegExp(
      `^failed \\d: route \\S+ answers ${status} instead of 200; changed since revision 1: api`,
    );
    const bad = site(`http${status}`);
    for (const services of [bad, bad, bad.with(0, front({}, 'front2'))]) {
      await bench.deploy(services);
      assert.match(await bench.state(), failure);
    }
    await bench.deploy(site('v2'));
    assert.equal(await bench.state(), 'deployed 4');
  });
}

test('the rollback is automatic only if the route worked just before the deploy', async (t) => {
  const bench = await start(t);
  await bench.deploy(site('http500'), AUTOMATIC);
  assert.match(await bench.state(), /^rolled-back 3: route/);
  assert.equal(bench.image('api'), 'v1');
  bench.world.outage = () => 500;
  await bench.deploy(site('v2'), AUTOMATIC);
  assert.match(
    await bench.state(),
    /^failed 4.*failed before this deploy too, so nothing is rolled back/,
  );
  assert.equal(bench.image('api'), 'v2');
});

test('a deploy without changes asks again', async (t) => {
  const bench = await start(t);
  const { stack } = bench;
  await bench.deploy(site('v1'));
  assert.equal(bench.stack, stack);
  bench.world.outage = () => 500;
  await bench.deploy(site('v1'));
  assert.match(await bench.state(), /^failed 1.*no deploy has changed a service/);
  bench.world.outage = () => undefined;
  await bench.deploy(site('v1'));
  assert.equal(await bench.state(), 'deployed 1');
});

for (const status of [401, 404, 500]) {
  test(`a site that always answered ${status} deploys, and its answer is named`, async (t) => {
    const bench = await start(t, `http${status}`);
    await bench.deploy(site(`http${status}b`));
    assert.equal(await bench.state(), 'deployed 2');
    assert.equal((await bench.status())?.Answers?.[0]?.Answer, `${status}`);
    assert.match(await bench.why(), status === 500 ? /^warning.*answers 500/ : /^$/);
  });
}

test('a site that began to work after its deploy must keep working', async (t) => {
  const bench = await start(t, 'http500');
  bench.world.outage = () => (bench.image('api') === 'http500' ? 200 : undefined);
  await bench.deploy(site('http500b'));
  assert.match(await bench.state(), /^failed 2.*500 instead of 200/);
});

test('a pruned backend fails the deploy, and comes back with the rollback', async (t) => {
  const bench = await start(t);
  await bench.deploy([front()], { ...AUTOMATIC, prune: true });
  assert.match(
    await bench.state(),
    /^rolled-back 3.*502 instead of 200; changed since revision 1: api/,
  );
  assert.equal(bench.image('api'), 'v1');
});

test('a new host name does not hide a broken backend', async (t) => {
  const bench = await start(t);
  await bench.deploy(site('http500'));
  await bench.deploy(site('http500', { 'swarm.routes': 'host=new.example.com,port=80,tls=off' }));
  assert.match(await bench.state(), /^failed 3.*new.example.com.* 500/);
});

test('a skipped check accepts the answer, and a rollback restores the earlier one', async (t) => {
  const bench = await start(t);
  await bench.deploy(site('http404'));
  await bench.deploy(site('http404'), { skipsResponseCheck: true });
  await bench.deploy(site('http404b'));
  assert.equal(await bench.state(), 'deployed 3');
  bench.world.outage = () => 404;
  await bench.rollback(1);
  assert.equal(await bench.state(), 'rolled-back 4');
  assert.equal((await bench.check()).State, 'failed');
});

for (const [status, seconds] of [
  [500, 8],
  [502, 35],
] as const) {
  test(`${status} for ${seconds} s after the last task has started is no failure`, async (t) => {
    const bench = await start(t);
    await bench.submit(site('v2'));
    bench.world.outage = () => status;
    await bench.until(() => bench.stack?.siteDoubt !== undefined);
    await bench.plane.run(seconds * 1_000);
    assert.match((await bench.status())?.Pending ?? '', /instead of 200/);
    bench.world.outage = () => undefined;
    await bench.settle();
    assert.equal(await bench.state(), 'deployed 2');
  });
}

test('one broken replica of three fails, and an error in twenty requests does not', async (t) => {
  const bench = await start(t);
  for (const [every, state] of [
    [20, /^deployed/],
    [3, /^failed/],
  ] as const) {
    bench.world.outage = () => (bench.world.requests % every === 0 ? 500 : 200);
    await bench.deploy(site(`v${every}`));
    assert.match(await bench.state(), state);
  }
});

test('with a page of 300 ms the check adds under a second, and it can be turned off', async (t) => {
  const bench = await start(t);
  const { clock } = bench.plane;
  bench.plane.sendProbe = () => sleep(clock, 300).then(() => ({ status: 200 }));
  const timed = async (image: string, labels = {}) => {
    const began = clock.now();
    await bench.deploy(site(image, labels));
    return clock.now() - began;
  };
  const checked = await timed('v2');
  const off = { 'swarm.update.response-timeout': '0s' };
  await timed('v2', off);
  const added = checked - (await timed('v3', off));
  assert.ok(added > 500 && added < 1_000, `${added}`);
});

test('a new leader finishes the check', async (t) => {
  const bench = await start(t);
  await bench.submit(site('http500'), AUTOMATIC);
  await bench.until(() => bench.stack?.siteDoubt !== undefined);
  await bench.plane.newLeader();
  await bench.settle();
  assert.match(await bench.state(), /^rolled-back 3/);
});

test('a change without a revision is compared with what worked just before it', async (t) => {
  const bench = await start(t, 'http500');
  bench.world.outage = () => 200;
  assert.equal((await bench.check()).State, 'succeeded');
  bench.world.outage = () => 500;
  assert.equal((await bench.check()).State, 'failed');
  assert.match(await bench.why(), /^error/);
});

test('why names a stopped dependency, and a task that speaks only TLS', async (t) => {
  const bench = await start(t);
  const { plane } = bench;
  await plane.during(plane.control.stopService({ serviceId: bench.service('api')?.id ?? '' }));
  await plane.run(2_000);
  assert.match(
    await bench.why(),
    /^error.*502 instead of 200 \| app_api, which it may depend on, is stopped/,
  );
  plane.sendProbe = async ({ protocol }) => ({ status: protocol === 'https' ? 200 : 400 });
  assert.match(await bench.why(), /^error.*speaks only TLS.*protocol=https/);
});

test('a first deploy waits for a backend that is starting, and never fails for it', async (t) => {
  assert.equal((await (await start(t, 'v1', 9_000)).status())?.Answers, undefined);
  const never = await start(t, 'http502');
  assert.equal(await never.state(), 'deployed 1');
  await never.submit(site('http502b'));
  assert.ok((await never.settle()) < 10_000);
});

test("a route's advice names the stack's migration", async (t) => {
  const bench = await start(t);
  const spec = {
    mode: { $case: 'replicatedJob', replicatedJob: { maxConcurrent: 1, totalCompletions: 1 } },
  } as const;
  await bench.deploy([...site('v1'), service('migrate', { image: 'done', spec })]);
  bench.world.outage = () => 500;
  assert.match(await bench.why(), /"swarmctl job run app_migrate"/);
});

test('a broken route does not pass by becoming unreachable', async (t) => {
  const bench = await start(t);
  await bench.submit(site('http500'));
  await bench.until(() => bench.stack?.siteDoubt !== undefined);
  bench.plane.sendProbe = async () => 'unreachable';
  await bench.settle();
  assert.match(await bench.state(), /^failed 2.*500/);
});

test('a pre-start step that was withdrawn is neither advised nor an error', async (t) => {
  const bench = await start(t);
  const migrating = (step: string) => [front(), service('api', { image: 'v1', preStart: [step] })];
  await bench.deploy(migrating('done1'));
  await bench.deploy(migrating('done2'));
  bench.world.outage = () => 500;
  assert.match(await bench.why(), /job run app_api-pre-start-1/);
  await bench.rollback();
  assert.doesNotMatch(await bench.why(), /job run/);
  bench.world.outage = () => undefined;
  await bench.deploy(migrating('crash'));
  assert.match(await bench.why('job-failed'), /^error/);
  await bench.deploy(migrating('done1'));
  assert.equal(await bench.why('job-failed'), '');
});
