import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cpuLoad } from '../../../../../manager/workloads/autoscale/cpu.ts';
import { TaskSpec } from '../../../../../proto/gen/swarm/specs.ts';
import { ClosedLoop } from './closed-loop.ts';

const TARGETS = ['cpu=50', 'rps=50', 'concurrency=5'];

for (const target of TARGETS) {
  test(`${target}: a tenfold step has its replicas within 60 s, also if it saturates the tasks`, () => {
    for (const capacity of [Infinity, 100, 70, 60]) {
      for (let seed = 1; seed <= 8; seed++) {
        const loop = new ClosedLoop(`max=999,${target}`, {
          replicas: seed,
          seed,
          capacity,
          noise: 0.03,
        });
        loop.run(30, 45 * seed).run(60, 450 * seed);
        const needed = 9 * seed;
        const story = () => `capacity ${capacity}, from ${seed}: ${loop.decisions}`;
        assert(loop.ready * 1.1 >= needed, story());
        loop.run(400, 450 * seed);
        assert(Math.max(...loop.decisions) <= 2.5 * needed, story());
        assert(loop.replicas <= 1.3 * needed, story());
      }
    }
  });

  test(`${target}: an hour of steady, noisy load does not flap`, () => {
    for (let seed = 1; seed <= 12; seed++) {
      const rate = 25 + 19 * seed;
      const loop = new ClosedLoop(`max=99,${target}`, { seed, noise: 0.1 * (1 + (seed % 3)) });
      const settled = loop.run(600, rate).decisions.length;
      assert(loop.run(3_600, rate).decisions.length - settled <= 1, `${rate}: ${loop.decisions}`);
    }
  });

  test(`${target}: scales down in one step, after down-delay`, () => {
    const loop = new ClosedLoop(`min=2,max=20,${target}`, { replicas: 10 }).run(60, 500);
    assert.deepEqual(loop.run(300, 10).decisions, []);
    assert.deepEqual(loop.run(20, 10).decisions, [2]);
  });

  test(`${target}: ignores a load within the tolerance and one spike, but not regular bursts`, () => {
    const loop = new ClosedLoop(`max=99,${target}`, { replicas: 20 });
    assert.deepEqual(loop.run(400, 1_090).run(400, 910).run(4, 9_000).run(90, 910).decisions, []);
    for (let burst = 0; burst < 8; burst++) loop.run(2, 10_000).run(8, 0);
    assert(loop.replicas >= 36 && loop.replicas <= 44, `${loop.decisions}`);
  });
}

test('the largest demand wins, in both directions', () => {
  const loop = new ClosedLoop('max=20,cpu=50,rps=25,concurrency=50');
  assert.deepEqual(loop.run(60, 200).run(400, 100).decisions, [8, 4]);
});

test('start-up CPU, one hot task, slow starts and held requests cause no runaway', () => {
  assert.deepEqual(new ClosedLoop('max=99,cpu=50', { burnS: 100 }).run(300, 80).decisions, [2]);
  for (const plant of [{ isSticky: true }, { startS: Infinity }])
    assert.equal(
      new ClosedLoop('max=99,cpu=50', { capacity: 100, ...plant }).run(300, 900).replicas,
      2,
    );
  const held = { concurrency: 200, hasHeldRequests: true };
  const woken = new ClosedLoop('min=0,max=99,rps=5,concurrency=5').run(100, 1, held);
  assert.deepEqual(woken.run(2, 100).run(100, 1).decisions, []);
});

test('missing samples and starting tasks cause no scale-down, and restart down-delay', () => {
  const gaps = [{ coversTraffic: false }, { cpu: cpuLoad([], 5) }, { starting: 4 }, { ready: 0 }];
  for (const gap of gaps) {
    const loop = new ClosedLoop('max=9,cpu=50,rps=50', { replicas: 5 });
    assert.deepEqual(loop.run(900, 0, gap).run(300, 0).decisions, []);
    assert.deepEqual(loop.run(20, 0).decisions, [1]);
  }
});

test('sleeps after idle, whatever down-delay is', () => {
  const loop = new ClosedLoop('min=0,max=9,rps=50,idle=1m', { replicas: 3 });
  assert.deepEqual(loop.run(58, 0).run(2, 1).run(58, 0).decisions, []);
  assert.deepEqual(loop.run(2, 0).decisions, [0]);
});

test('CPU is a percentage of the reservation, else of the limit, else of one core', () => {
  const [reservations, limits] = [{ nanoCpus: 0.25e9 }, { nanoCpus: 2e9 }];
  const percents = [{ reservations, limits }, { limits }, {}].map(
    (resources) =>
      cpuLoad([{ spec: TaskSpec.fromPartial({ resources }), cores: 0.5, ageMs: 0 }], 1).total,
  );
  assert.deepEqual(percents, [200, 25, 50]);
});
