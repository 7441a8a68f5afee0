import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { UpdateServiceRequest_Rollback as Rollback } from '../../../../../proto/gen/swarm/control.ts';
import { NetworkSpec, ServiceSpec } from '../../../../../proto/gen/swarm/specs.ts';
import {
  NodeRole,
  UpdateStatus_UpdateState as State,
} from '../../../../../proto/gen/swarm/types.ts';
import { withImage } from '../../workloads/orchestrator/specs.ts';
import { HOST_PORT, mounting, Swarm, spec } from './swarm.ts';

type Spec = ReturnType<typeof spec>;

const GLOBAL = { mode: { $case: 'global', global: {} } } as const;
const WHOLE_NODE = { resources: { reservations: { memoryBytes: 6e9 } } };
const SERVICES: Record<string, (update: object) => Spec> = {
  'one replica': (update) => spec(1, { update }),
  'a host port': (update) => spec(2, { update, endpoint: HOST_PORT }),
  'full nodes': (update) => spec(2, { update }, WHOLE_NODE),
  'a pinned volume': (update) => spec(1, { update }, mounting({})),
  global: (update) => ({ ...spec(1, { update, endpoint: HOST_PORT }), ...GLOBAL }),
};

const withTask = (task: Spec['task']) => (old: ServiceSpec) =>
  ServiceSpec.fromPartial({ ...old, task: { ...old.task, ...task } });
const ids = (swarm: Swarm) =>
  swarm
    .running('web')
    .map(({ id }) => id)
    .sort();
const reaches = (swarm: Swarm, state: State) => () =>
  swarm.service('web').updateStatus?.state === state;

async function start(t: TestContext, fields?: Spec, nodes = 2): Promise<Swarm> {
  const swarm = await Swarm.start(t, nodes);
  for (const { engine } of swarm.plane.nodes)
    engine.images['typo'] = { createError: new Error('no such image') };
  if (fields) await swarm.create('web', fields);
  return swarm;
}

async function survivesFailoverAndCrash(swarm: Swarm, before: readonly string[]): Promise<void> {
  await swarm.plane.newLeader();
  await swarm.plane.run(6_000);
  assert.deepEqual(ids(swarm), before);
  for (const { id, nodeId } of swarm.running('web')) {
    swarm.plane.nodes.find((node) => node.id === nodeId)?.engine.exit(id, 1);
  }
  await swarm.plane.run(5_000);
  assert.equal(ids(swarm).filter((id) => !before.includes(id)).length, before.length);
}

for (const [order, orderName] of ['stop-first', 'start-first'].entries()) {
  for (const [name, service] of Object.entries(SERVICES)) {
    for (const [failureAction, end] of [
      State.PAUSED,
      State.COMPLETED,
      State.ROLLBACK_COMPLETED,
    ].entries()) {
      test(`${orderName}, ${name}: a missing image ends ${State[end]} and stops nothing`, async (t) => {
        const swarm = await start(t, service({ order, failureAction }));
        const before = ids(swarm);
        await swarm.update('web', withImage('typo'));
        await swarm.watch('web', reaches(swarm, end));
        await survivesFailoverAndCrash(swarm, before);

        await swarm.update('web', withImage('new'));
        const [fewest, most] = await swarm.watch('web', reaches(swarm, State.COMPLETED));
        assert.ok(fewest >= before.length - 1);
        assert.equal(most, order === 1 && name === 'one replica' ? 2 : before.length);
        const wanted = swarm.service('web').specVersion;
        assert.deepEqual(
          swarm.running('web').map((task) => task.specVersion),
          before.map(() => wanted),
        );
      });
    }
  }

  for (const [what, task] of Object.entries({
    constraint: { placement: { constraints: ['node.labels.typo==1'] } },
    reservation: { resources: { reservations: { memoryBytes: 64e9 } } },
    platform: { placement: { platforms: [{ os: 'linux', architecture: 's390x' }] } },
  })) {
    for (const [mode, fields] of Object.entries({ replicated: {}, global: GLOBAL })) {
      test(`${orderName}, ${mode}: a ${what} that no node meets stops nothing`, async (t) => {
        const swarm = await start(t, { ...spec(2, { update: { order } }), ...fields });
        const before = ids(swarm);
        await swarm.update('web', withTask(task));
        await swarm.plane.run(1_000);
        await survivesFailoverAndCrash(swarm, before);
      });
    }
  }
}

test('the pause names the cause, and a second typo and a rollback stop nothing', async (t) => {
  const swarm = await start(t, spec(1));
  const before = ids(swarm);
  for (const change of [withImage('typo'), withTask({ forceUpdate: 1 })]) {
    await swarm.update('web', change);
    await swarm.watch('web', reaches(swarm, State.PAUSED));
    assert.match(swarm.service('web').updateStatus?.message ?? '', /: no such image$/);
  }
  const { id: serviceId, meta, spec: current } = swarm.service('web');
  await swarm.plane.control.updateService({
    serviceId,
    version: meta?.version,
    spec: current,
    rollback: Rollback.PREVIOUS,
  });
  await swarm.watch('web', reaches(swarm, State.ROLLBACK_COMPLETED));
  await survivesFailoverAndCrash(swarm, before);
});

test('a kept task that loses its node restarts elsewhere', async (t) => {
  const swarm = await start(t, spec(2));
  await swarm.update('web', withImage('typo'));
  await swarm.watch('web', reaches(swarm, State.PAUSED));
  await swarm.plane.during(swarm.plane.nodes[0]!.powerOff());
  await swarm.plane.run(60_000);
  assert.deepEqual(swarm.spread('web'), [0, 2]);
});

test('an image that appears after a continued update is rolled out within the budget', async (t) => {
  const swarm = await start(t, spec(6, { update: { failureAction: 1 } }));
  const before = ids(swarm);
  await swarm.update('web', withImage('typo'));
  await swarm.watch('web', reaches(swarm, State.COMPLETED));
  for (const { engine } of swarm.plane.nodes) engine.images = {};
  const isDone = () => ids(swarm).filter((id) => !before.includes(id)).length === 6;
  assert.deepEqual(await swarm.watch('web', isDone), [5, 6]);
});

for (const parallelism of [1, 0]) {
  test(`prepared tasks spread evenly with parallelism ${parallelism}`, async (t) => {
    const swarm = await start(t, spec(6, { update: { parallelism } }));
    await swarm.addNode('n3');
    await swarm.update('web', withImage('new'));
    await swarm.watch('web', reaches(swarm, State.COMPLETED));
    assert.deepEqual(swarm.spread('web'), [2, 2, 2]);
  });
}

test('a global service follows a new constraint once it runs there', async (t) => {
  const on = (id: string) => ({ placement: { constraints: [`node.id==${id}`] } });
  const swarm = await start(t, { ...spec(1, {}, on('n1')), ...GLOBAL });
  await swarm.update('web', withTask(on('n2')));
  const [fewest] = await swarm.watch('web', reaches(swarm, State.COMPLETED));
  assert.deepEqual([fewest, swarm.spread('web')], [1, [0, 1]]);
});

test("on a full network the successor gets its predecessor's address", async (t) => {
  const swarm = await start(t, undefined, 1);
  const ipam = { configs: [{ subnet: '10.9.0.0/29' }] };
  await swarm.plane.control.createNetwork({
    spec: NetworkSpec.fromPartial({ annotations: { name: 'small' }, ipam }),
  });
  await swarm.create('web', spec(3, {}, { networks: [{ target: 'small' }] }));
  await swarm.update('web', withImage('new'));
  assert.deepEqual(await swarm.watch('web', reaches(swarm, State.COMPLETED)), [2, 3]);
});

test('there is no prepared task while an older manager could start it', async (t) => {
  const swarm = await start(t, spec(1));
  const node = swarm.node('n2');
  const description = { ...node.description!, featureLevel: 2 };
  await swarm.plane.store.update((tx) =>
    tx.update('node', { ...node, role: NodeRole.MANAGER, description }),
  );
  await swarm.update('web', withImage('typo'));
  await swarm.watch('web', reaches(swarm, State.PAUSED));
  assert.ok(swarm.tasks('web').every(({ prepared }) => !prepared));
});
