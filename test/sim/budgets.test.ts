/** On virtual time and a fixed seed, the control plane repeats every call and message exactly. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { ControlApi } from '../../manager/server/operations.ts';
import { Node } from '../../proto/gen/swarm/objects.ts';
import { ConfigSpec, NetworkSpec, ServiceSpec } from '../../proto/gen/swarm/specs.ts';
import { TaskState } from '../../proto/gen/swarm/types.ts';
import { type Action, assertWithinBudget } from '../bench/work/budgets.ts';
import { FunctionCalls } from '../bench/work/function-calls.ts';
import { VirtualClock } from '../support/virtual-clock.ts';
import { apiBench } from '../unit/swarmd/api/bench.ts';
import { testLog } from '../unit/swarmd/audit/log.ts';
import { SimCluster } from './cluster/sim-cluster.ts';
import { Trace } from './world/trace.ts';
import { World } from './world/world.ts';

const WRITES = 200;
const TASKS = 30;
const LIMIT_MS = 60_000;
const counter = await FunctionCalls.start();

const sum = (calls: Record<string, number>) => Object.values(calls).reduce((a, b) => a + b, 0);

/** `SWARM_TEST_CALLS=N` prints the N most called functions. */
function judge(
  t: TestContext,
  action: Action,
  calls: Record<string, number>,
  units: number,
  messages = 0,
) {
  const counts = {
    'function calls': Math.round(sum(calls) / units),
    messages: Math.round((10 * messages) / units) / 10,
  };
  t.diagnostic(`${action}: ${JSON.stringify(counts)}`);
  const largest = Object.entries(calls).sort(([, a], [, b]) => b - a);
  for (const [name, count] of largest.slice(0, Number(process.env['SWARM_TEST_CALLS'] ?? 0)))
    t.diagnostic(`${(count / units).toFixed(1)} ${name}`);
  assertWithinBudget(action, counts);
}

// First, because a simulated world takes over the process's timers.
test('an audited API request stays within its budget among 1,000 workers', async (t) => {
  const clock = new VirtualClock();
  const { audit } = await testLog(t, { clock });
  const { call, control } = await apiBench({ audit, clock });
  const ids = Array.from({ length: 1_000 }, (_, i) => `worker-${i}`);
  await control.store.batch(ids, (tx, id) => tx.create('node', Node.fromPartial({ id })));
  const calls = await counter.during(async () => {
    for (let i = 0; i < WRITES; i++) {
      const body = { Name: `config-${i}`, Data: 'YQ==' };
      assert.equal((await call('POST', '/configs/create', body)).status, 201);
    }
    await audit.stop();
  });
  judge(t, 'API request that creates a config', calls, WRITES);
});

async function simulated(t: TestContext) {
  const world = new World({ trace: new Trace() }, { seed: 1 });
  const cluster = new SimCluster(
    { world },
    { managers: 3, workers: 3, drift: 0, trustsRaft: true },
  );
  await cluster.boot();
  await world.run(10_000);
  const leader = cluster.leader()!.life!;
  const follower = cluster.managers.find(({ life }) => life !== leader)!.life!;
  return {
    world,
    store: leader.store,
    controls: { leader: leader.manager!.control, follower: follower.manager!.control },
    async finish<T>(work: Promise<T>): Promise<T> {
      let isDone = false;
      const outcome = work.finally(() => (isDone = true));
      assert.ok(await world.until(() => isDone, LIMIT_MS, 1), 'the operation did not end');
      return outcome;
    },
    async measure(action: Action, units: number, work: () => Promise<unknown>) {
      let messages = 0;
      cluster.grpc.tap = () => void messages++;
      const calls = await counter.during(work);
      judge(t, action, calls, units, messages);
    },
  };
}

async function createConfigs(control: ControlApi): Promise<void> {
  for (let i = 0; i < WRITES; i++) {
    const spec = { annotations: { name: `config-${i}` }, data: Buffer.alloc(256, 'a') };
    await control.createConfig({ spec: ConfigSpec.fromPartial(spec) });
  }
}

for (const [role, action] of [
  ['leader', 'simulated write at the leader'],
  ['follower', 'simulated write at a follower'],
] as const) {
  test(`a ${action} stays within its budget`, async (t) => {
    const { controls, finish, measure } = await simulated(t);
    await measure(action, WRITES, () => finish(createConfigs(controls[role])));
  });
}

for (const action of ['simulated task start', 'simulated task start on an overlay'] as const) {
  test(`a ${action} stays within its budget`, async (t) => {
    const { world, store, controls, finish, measure } = await simulated(t);
    const network = NetworkSpec.fromPartial({ annotations: { name: 'net' } });
    await finish(controls.leader.createNetwork({ spec: network }));
    const spec = ServiceSpec.fromPartial({
      annotations: { name: 'web' },
      task: {
        runtime: { $case: 'container', container: { image: 'web:1' } },
        networks: action.endsWith('overlay') ? [{ target: 'net' }] : [],
      },
      mode: { $case: 'replicated', replicated: { replicas: TASKS } },
    });
    const tasks = store.view((tx) => tx);
    const allRun = () =>
      [...tasks.all('task')].filter(({ status }) => status?.state === TaskState.RUNNING).length ===
      TASKS;
    await measure(action, TASKS, async () => {
      await finish(controls.leader.createService({ spec } as never));
      assert.ok(await world.until(allRun, LIMIT_MS, 100), 'the tasks did not start');
    });
  });
}

test('an idle minute stays within its budget, and writes nothing', async (t) => {
  const { world, store, measure } = await simulated(t);
  const { appliedIndex } = store;
  await measure('simulated idle minute', 1, () => world.run(60_000));
  assert.equal(store.appliedIndex, appliedIndex);
});
