// @covers manager/workloads/canary netdriver/proxy swarmctl/commands/service

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { converges, inUrl, Lab, noLab } from '../lab.ts';
import { LoadedService } from '../load/loaded-service.ts';

let lab: Lab;

async function canaryOf(service: LoadedService) {
  return (await service.inspect()).CanaryStatus ?? assert.fail('no canary');
}

function reaches(service: LoadedService, phase: string) {
  return converges(async () => {
    const canary = await canaryOf(service);
    assert.equal(canary.Phase, phase, canary.Message);
    return canary;
  });
}

/** A release with `env` must fail in the first step, and leave the old tasks alone. */
async function assertRolledBack(service: LoadedService, env: string) {
  await service.create('--replicas 2');
  const tasks = await service.runningTasks();
  await service.setRate(100);
  const { code, stdout, stderr } = await service.tryRun(
    `service update --canary steps=10/50,interval=1m --env-add VERSION=2 --env-add ${env}`,
  );
  const tally = await service.setRate(0);
  assert.equal(code, 1, stdout + stderr);
  const { Results, Message } = await canaryOf(service);
  assert.deepEqual(
    Results.map(({ Share, Verdict }) => [Share, Verdict]),
    [[10, 'failed']],
    Message,
  );
  const { Reason } = Results[0] ?? assert.fail();
  for (const text of [stdout + stderr, (await service.tryRun('why')).stdout])
    assert.ok(text.replace(/\s+/g, ' ').includes(Reason), text);
  assert.deepEqual(await service.versions(60), ['1']);
  await converges(async () => assert.deepEqual(await service.runningTasks(), tasks));
  return { ...tally, message: Message };
}

describe('canaries under load', { skip: noLab }, () => {
  before(async () => {
    lab = await Lab.up({ managers: 3, workers: 0 });
  });
  after(() => lab?.down());

  test('a release with 20 % errors is rolled back, and under 3 % of all requests fail', async (t) => {
    const service = new LoadedService(t, lab, 'failing');
    const { failures, requests, message } = await assertRolledBack(service, 'FAIL_EVERY=5');
    t.diagnostic(`${failures.length} of ${requests} failed; ${message}`);
    assert.ok(failures.length < 0.03 * requests);
    for (const failure of failures) assert.match(failure, /: 500 2 /);
  });

  test('a release that is five times slower is rolled back', async (t) => {
    const service = new LoadedService(t, lab, 'slow');
    const { failures, message } = await assertRolledBack(service, 'DELAY_MS=150');
    t.diagnostic(message);
    assert.deepEqual(failures, []);
  });

  test("a good release of one replica gets each step's share, and loses no request", async (t) => {
    const service = new LoadedService(t, lab, 'good');
    await service.create('--canary steps=10/50,interval=12s');
    await service.setRate(100);
    await service.run('service update --env-add VERSION=2');
    await service.runs(1);
    assert.deepEqual((await service.setRate(0)).failures, []);
    assert.deepEqual(await service.versions(30), ['2']);
    const { Results } = await canaryOf(service);
    assert.deepEqual(
      Results.map(({ Verdict }) => Verdict),
      ['passed', 'passed'],
    );
    for (const { Share, Stable, Canary } of Results) {
      const actual = (100 * Canary.Requests) / (Canary.Requests + Stable.Requests);
      assert.ok(Math.abs(actual / Share - 1) < 0.3, `${actual} % instead of ${Share} %`);
    }
  });

  test('blue/green: only the header reaches the new version until its promotion', async (t) => {
    const service = new LoadedService(t, lab, 'green');
    await service.create('--replicas 2 -p 8080:8000 --canary steps=0,interval=5s,manual');
    await service.setRate(50);
    await service.run('service update -d --env-add VERSION=2');
    await reaches(service, 'awaiting_promotion');
    assert.deepEqual(await service.versions(30, { 'x-swarm-canary': 'always' }), ['2']);
    for (let i = 0; i < 6; i++) assert.equal(await lab.http(lab.manager, 8080), '1 0');
    const { versions, failures } = await service.setRate(50);
    assert.deepEqual([Object.keys(versions), failures], [['1'], []]);
    await service.run('service promote');
    await service.runs(2);
    assert.deepEqual((await service.setRate(0)).failures, []);
    assert.deepEqual(await service.versions(30), ['2']);
    assert.equal(await lab.http(lab.manager, 8080), '2 0');
  });

  test('a sticky client stays on its version, and a rollback loses no request', async (t) => {
    const service = new LoadedService(t, lab, 'sticky');
    await service.create('--canary steps=50,interval=5s,manual', ',sticky');
    const url = `http://${inUrl(lab.address(lab.manager))}/`;
    const { stdout } = await lab.client('curl', '-gsi', '-HHost: sticky.test', url);
    const cookie = [...stdout.matchAll(/^set-cookie: ([^;]+)/gim)]
      .map(([, pair]) => pair)
      .join('; ');
    await service.run('service update -d --env-add VERSION=2');
    const { Results } = await reaches(service, 'awaiting_promotion');
    assert.equal(Results[0]?.Verdict, 'passed_by_health');
    assert.deepEqual(await service.versions(60, { cookie }), ['1']);
    assert.deepEqual(await service.versions(60), ['1', '2']);
    await service.setRate(50);
    await service.run('service rollback');
    await service.runs(1);
    assert.deepEqual((await service.setRate(0)).failures, []);
    assert.deepEqual(await service.versions(30), ['1']);
  });

  test('the next leader judges a canary that the previous one started', async (t) => {
    const service = new LoadedService(t, lab, 'failover');
    await service.create('--replicas 2 --canary steps=20,interval=2m');
    await service.run('service update -d --env-add VERSION=2 --env-add FAIL_EVERY=5');
    await reaches(service, 'measuring');
    await service.failOver();
    await service.setRate(100);
    const { Results } = await reaches(service, 'failed');
    assert.ok(Results[0]?.Canary.Errors);
    await service.runs(2);
    assert.deepEqual(await service.versions(30), ['1']);
  });
});
