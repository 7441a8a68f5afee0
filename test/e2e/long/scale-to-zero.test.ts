// @covers manager/workloads/autoscale netdriver/ingress

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { converges, inUrl, Lab, noLab } from '../lab.ts';
import { LoadedService } from '../load/loaded-service.ts';

let lab: Lab;

const POLICY = '--autoscale min=0,max=1,idle=10s';

async function sleeps(service: LoadedService): Promise<void> {
  await converges(async () => assert.ok((await service.inspect()).Sleeping));
  await service.runs(0);
}

describe('scale to zero', { skip: noLab }, () => {
  before(async () => {
    lab = await Lab.up({ managers: 3, workers: 0 });
  });
  after(() => lab?.down());

  test('200 concurrent requests through all nodes succeed, also after a failover', async (t) => {
    const service = new LoadedService(t, lab, 'preview');
    await service.create('--autoscale min=0,max=5,rps=50,idle=5s,down-delay=5s');
    await sleeps(service);
    assert.match(await lab.swarmctl(lab.manager, 'service', 'ls'), /sleeping/);
    assert.match(await service.run('why'), /sleep/);
    assert.deepEqual(await service.versions(200), ['1']);
    await sleeps(service);
    await service.failOver();
    assert.deepEqual(await service.versions(200), ['1']);
  });

  test('a service wakes with its data', async (t) => {
    const service = new LoadedService(t, lab, 'wiki');
    await service.create('--mount src=wiki,dst=/data');
    const exec = (...command: string[]) =>
      lab.swarmctl(lab.manager, '--cluster', 'exec', 'wiki.1', ...command);
    await exec('touch', '/data/page');
    assert.match((await service.tryRun('service update --autoscale min=0,max=2')).stderr, /volume/);
    await service.run(`service update ${POLICY}`);
    await sleeps(service);
    for (const host of lab.hosts) await lab.swarmctl(host, 'volume', 'prune', '-af');
    await service.setRate(5);
    await service.runs(1);
    assert.equal(await exec('ls', '/data'), 'page');
    assert.deepEqual((await service.setRate(0)).failures, []);
  });

  test('an open stream and calls that bypass the route keep services awake', async (t) => {
    const streaming = new LoadedService(t, lab, 'streaming');
    const called = new LoadedService(t, lab, 'called');
    const idle = new LoadedService(t, lab, 'idle');
    await Promise.all([streaming.create('--replicas 1'), called.create('-p 8080:8000')]);
    const entry = `http://${inUrl(lab.address(lab.manager))}`;
    const untilEof = (script: string) =>
      lab.talkAsClient('sh', '-c', `${script} & read _; kill $!`);
    const stream = untilEof(`curl -gsN -H 'Host: streaming.test' ${entry}/open`);
    const calls = untilEof(`curl -s --rate 1/s -H 'Connection: close' '${entry}:8080/[1-9999]'`);
    t.after(() => [stream.end(), calls.end()]);
    await stream.says(/open/);
    for (const service of [streaming, called]) await service.run(`service update -d ${POLICY}`);
    await idle.create('--autoscale min=0,max=1,idle=20s');
    await sleeps(idle);
    for (const service of [streaming, called])
      assert.deepEqual((await service.inspect()).AutoscaleStatus?.Decisions, []);
    stream.end();
    calls.end();
    await Promise.all([sleeps(streaming), sleeps(called)]);
  });
});
