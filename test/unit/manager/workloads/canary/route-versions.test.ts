import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ROUTES_LABEL } from '../../../../../common/edge/routes/route.ts';
import { targetKey } from '../../../../../common/edge/routes/target.ts';
import { VERSION_LABEL, VERSION_OF_LABEL } from '../../../../../common/workloads/file-versions.ts';
import { imageOf, withContainer } from '../../../../../manager/model/specs/specs.ts';
import { virtualHostOf } from '../../../../../manager/nodes/dispatcher/routes/virtual-host.ts';
import { targetOfTask } from '../../../../../netdriver/proxy/config/targets.ts';
import { CanaryStatus_Phase as Phase } from '../../../../../proto/gen/swarm/canary.ts';
import { UpdateServiceRequest_Rollback as Rollback } from '../../../../../proto/gen/swarm/control.ts';
import { SecretSpec } from '../../../../../proto/gen/swarm/specs.ts';
import { UpdateConfig_UpdateOrder as Order } from '../../../../../proto/gen/swarm/types.ts';
import { BCRYPT_HASH } from '../../../../support/route-secrets.ts';
import { CanaryBench, MANUAL } from './bench.ts';

const API = 'web.test/api:80,tls=off';
const [OFFICE, VPN] = ['allow=10.1.0.0/16', 'allow=10.1.2.0/24'];

function change(bench: CanaryBench, label: string, image?: string): Promise<void> {
  return bench.stack.update('web', (stored) => {
    const spec = image ? withContainer(stored, { image }) : stored;
    const labels = { ...spec.annotations?.labels, [ROUTES_LABEL]: label };
    return { ...spec, annotations: { ...spec.annotations!, labels } };
  });
}

function labelOf({ service }: CanaryBench): string | undefined {
  return service.spec?.annotations?.labels[ROUTES_LABEL];
}

/** By image, how an entry node reaches its tasks for the last route of the host. */
function reached(bench: CanaryBench, host = 'web.test'): Record<string, string | undefined> {
  const source = bench.plane.store.view((tx) => virtualHostOf(tx, host))!.routes.at(-1)!;
  const pairs = bench.tasks().map(({ spec, specVersion }) => {
    const target = targetOfTask(source, { specVersion: specVersion?.index } as never);
    return [imageOf(spec), target && targetKey(target).replace(/ +false$/, '')];
  });
  assert.equal(new Set(pairs.map(String)).size, new Set(pairs.map(([image]) => image)).size);
  return Object.fromEntries(pairs);
}

async function addUsers(bench: CanaryBench, version: number): Promise<void> {
  const annotations =
    version === 1
      ? { name: 'users' }
      : {
          name: `users.v${version}`,
          labels: { [VERSION_OF_LABEL]: 'users', [VERSION_LABEL]: String(version) },
        };
  const data = Buffer.from(`user${version}:${BCRYPT_HASH}`);
  await bench.plane.control.createSecret({ spec: SecretSpec.fromPartial({ annotations, data }) });
}

test('each version keeps its port, protocol and prefix through a canary and later writes', async (t) => {
  const bench = await CanaryBench.start(t, { policy: MANUAL, route: API });
  await bench.scale(3);
  await change(bench, 'web.test/api:81,tls=off,protocol=h2c', 'v2');
  await bench.reach(Phase.AWAITING_PROMOTION);
  assert.deepEqual(reached(bench), { v1: '80 http', v2: '81 h2c' });
  await change(bench, `web.test/api:81,tls=off,protocol=https,strip-prefix,${OFFICE}`);
  await bench.scale(4);
  await bench.untilRunning('v1 v1 v1 v1 v2*');
  assert.deepEqual(reached(bench), { v1: '80 http', v2: '81 https /api' });
  await bench.act('promote');
  assert.equal(reached(bench)['v1'], '80 http');
  await bench.settle();
  await bench.plane.run(15_000);
  const { versions } = bench.plane.store.view((tx) => virtualHostOf(tx, 'web.test'))!.routes[0]!;
  assert.deepEqual([reached(bench), versions?.earlier], [{ v2: '81 https /api' }, []]);
  await bench.rollBack();
  await bench.stack.until(() => bench.tasks('v1').length > 0);
  assert.deepEqual(reached(bench), { v1: '80 http', v2: '81 https /api' });
});

test('the old version serves a new path or host as it served those requests', async (t) => {
  const route = 'web.test/v1:80,tls=off,strip-prefix';
  const bench = await CanaryBench.start(t, { policy: MANUAL, route });
  const added = 'web.test/v1/rpc:90,tls=off,protocol=h2c new.test/v1:80,tls=off,protocol=h2c';
  await change(bench, `${route} ${added}`, 'v2');
  await bench.reach(Phase.AWAITING_PROMOTION);
  assert.deepEqual(reached(bench), { v1: '80 http /v1', v2: '90 h2c' });
  assert.deepEqual(reached(bench, 'new.test'), { v1: '80 http /v1', v2: '80 h2c' });
});

test('a failed canary undoes only the target', async (t) => {
  const bench = await CanaryBench.start(t, { route: `${API},${OFFICE} debug.test:80,tls=off` });
  await addUsers(bench, 1);
  await change(bench, `${API},${OFFICE},basic-auth=users debug.test:80,tls=off`);
  await change(bench, `${API},protocol=h2c,basic-auth=users debug.test:80,tls=off`, 'v2');
  await bench.reach(Phase.MEASURING);
  await addUsers(bench, 2);
  const rules = `timeout=5s,${VPN},basic-auth=users.v2`;
  await change(bench, `${API},protocol=h2c,${rules} www.test:80,tls=off,protocol=h2c`);
  await bench.fail();
  assert.deepEqual(
    [bench.running, labelOf(bench)],
    ['v1 v1', `${API},${rules} www.test:80,tls=off`],
  );
});

test('a rollback restores a wider rule or an older secret only on request', async (t) => {
  const bench = await CanaryBench.start(t, { policy: '', route: API });
  await addUsers(bench, 1);
  const rolledBack = async (before: string, after: string, restoresAccess = false) => {
    await change(bench, before);
    if (after.includes('users.v')) await addUsers(bench, Number(after.at(-1)));
    await change(bench, after);
    const { id: serviceId, meta, spec } = bench.service;
    const request = { serviceId, version: meta?.version, spec, rollback: Rollback.PREVIOUS };
    await bench.plane.control.updateService({ ...request, restoresAccess });
    return labelOf(bench);
  };
  const users = (version = '') => `${API},basic-auth=users${version}`;
  assert.equal(await rolledBack(users(), users('.v2')), users('.v2'));
  assert.equal(await rolledBack(users(), users('.v3'), true), users('.v2'));
  assert.equal(await rolledBack(API, users()), users('.v3'));
  assert.equal(await rolledBack(users(), API), users('.v3'));
  const secure = 'web.test/api:80,tls=internal,basic-auth=users.v3';
  assert.equal(await rolledBack(API, secure.replace('.v3', '')), secure);
  const admin = `web.test/api/admin:80,tls=off,${VPN}`;
  for (const [before, after, kept = after] of [
    [`${API},${OFFICE}`, `${API},${VPN}`],
    [`${API},${VPN}`, `${API},${OFFICE}`, `${API},${VPN}`],
    [API, `${API},max-body=1b,${VPN}`, `${API},${VPN}`],
    [API, `${API} ${admin} www.test:80,tls=off`, `${API} ${admin}`],
    [API, `new.test/api:80,tls=off,${VPN}`, `${API},${VPN}`],
  ] as [string, string, string?][]) {
    assert.equal(await rolledBack(before, after), kept);
    assert.equal(await rolledBack(before, after, true), before);
  }
});

test('a failed release with another port is no target of a rollback', async (t) => {
  const bench = await CanaryBench.start(t, { policy: '', route: API });
  await change(bench, 'web.test/api:81,tls=off', 'crash');
  await bench.settle();
  await change(bench, 'web.test/api:81,tls=off www.test:81,tls=off');
  await bench.settle();
  await bench.rollBack();
  await bench.settle();
  assert.deepEqual([bench.running, labelOf(bench)], ['v1 v1', `${API} www.test:80,tls=off`]);
});

test('an edit of routes stops no task of a stop-first service without --force', async (t) => {
  const both = `${API} admin.test:81,tls=off`;
  const spec = { update: { parallelism: 1, order: Order.STOP_FIRST } };
  const bench = await CanaryBench.start(t, { policy: '', route: both, replicas: 1, spec });
  const ids = bench.ids();
  await change(bench, API);
  await assert.rejects(change(bench, `${API} rpc.test:82`), /web.test\/api would answer 503/);
  await bench.plane.run(10_000);
  assert.deepEqual(bench.ids(), ids);
  await change(bench, `${API} rpc.test:82`, 'v2');
  await bench.untilRunning('v2');
  assert.deepEqual(bench.tasks()[0]?.endpoint?.spec?.routed?.ports, [80, 82]);
});

test('old tasks keep their target for a path that a release merges into a shorter prefix', async (t) => {
  const root = 'web.test:80,tls=off';
  const route = `${root} web.test/api:90,tls=off,strip-prefix`;
  const bench = await CanaryBench.start(t, { policy: MANUAL, route });
  await change(bench, root, 'v2');
  await bench.reach(Phase.AWAITING_PROMOTION);
  await bench.scale(3);
  assert.deepEqual(reached(bench), { v1: '90 http /api', v2: '80 http' });
  await bench.act('promote');
  await bench.settle();
  await bench.plane.run(15_000);
  assert.equal(bench.plane.store.view((tx) => virtualHostOf(tx, 'web.test'))?.routes.length, 1);
});

test('a check path changes no task and no route table, and a rollback restores it', async (t) => {
  const route = `${API},check=/api/up`;
  const bench = await CanaryBench.start(t, { policy: MANUAL, route });
  const served = () => [
    bench.tasks().map(({ id }) => id),
    bench.plane.store.view((tx) => virtualHostOf(tx, 'web.test'))?.routes.map((one) => one.route),
  ];
  const before = served();
  await change(bench, `${API},check=/api/ready`);
  await bench.plane.run(5_000);
  assert.deepEqual(served(), before);
  await bench.rollBack();
  assert.equal(labelOf(bench), route);
  await change(bench, `${API},check=/api/v2`, 'v2');
  await bench.reach(Phase.AWAITING_PROMOTION);
  await bench.rollBack();
  assert.equal(labelOf(bench), route);
});
