import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { VOLUME_RECORD_LIMITS } from '../../../../common/limits/volume-records.ts';
import { Mount_MountType as Type } from '../../../../proto/gen/swarm/specs.ts';
import { TaskState } from '../../../../proto/gen/swarm/types.ts';
import { task } from '../../manager/nodes/dispatcher/objects.ts';
import { AgentWorld } from './harness.ts';

async function setUp(t: TestContext) {
  const world = await AgentWorld.start();
  t.after(() => world.agent.stop({ leave: false }));
  let count = 0;
  /** Returns the host name; '' stands for the container's ID. */
  const start = async ({
    service = 'mq',
    slot = 1,
    sources = ['data'],
    readonly = false,
    use = {},
    container = {},
    ownedBy = '',
  } = {}) => {
    const id = `t${++count}`;
    const mounts = sources.map((source, i) => ({
      type: source.startsWith('/') ? Type.BIND : Type.VOLUME,
      source,
      target: `/m${i}`,
      readonly,
    }));
    const fields = {
      slot,
      serviceAnnotations: { name: service },
      spec: {
        runtime: {
          $case: 'container' as const,
          container: { image: 'busybox', mounts, ...container },
        },
      },
      volumePlacement: {
        owner: { service: ownedBy || service, slot },
        volumes: [{ name: sources[0] as string, isPinned: true, ...use }],
      },
    };
    await world.manager.put({ tasks: [task(id, 'n1', fields)] });
    await world.reaches(id, TaskState.RUNNING);
    return world.engine.ofTask(id)?.config.Hostname ?? '';
  };
  const stopAll = async () => {
    await world.manager.store.update((tx) => {
      for (const one of [...tx.all('task')])
        tx.update('task', { ...one, desiredState: TaskState.SHUTDOWN });
    });
    await world.run(1_000);
  };
  return { volumes: world.engine.volumes, start, stopAll };
}

test('each writer of a pinned volume keeps a host name of its own, in any order of starts', async (t) => {
  const { start, stopAll } = await setUp(t);
  const writers = [
    {},
    { service: 'twin' },
    ...Array.from({ length: VOLUME_RECORD_LIMITS.writerNames.max }, (_, i) => ({ slot: i + 2 })),
  ];
  const names: string[] = [];
  for (const writer of writers) names.push(await start(writer));
  assert.equal(new Set(names).size, writers.length);
  await stopAll();
  for (const writer of writers.toReversed())
    assert.equal(await start({ ...writer, container: { args: ['--new'] } }), names.pop());
});

test('the name passes to the same command under another service name, but to no other command', async (t) => {
  const { start, stopAll } = await setUp(t);
  const name = await start();
  await stopAll();
  assert.notEqual(await start({ service: 'init', container: { args: ['chown'] } }), name);
  assert.equal(await start({ service: 'renamed', sources: ['data', 'logs'] }), name);
  assert.notEqual(await start({ service: 'twin' }), name);
});

test('a bind source gives a lasting name, and is not written to', async (t) => {
  const { start, stopAll, volumes } = await setUp(t);
  const name = await start({ sources: ['/srv/mq'] });
  assert.match(name, /^[0-9a-f]{12}$/);
  await stopAll();
  assert.equal(await start({ sources: ['/srv/mq'] }), name);
  assert.equal(volumes.names.size, 0);
});

test('other tasks keep the name of their spec or their container', async (t) => {
  const { start } = await setUp(t);
  assert.equal(await start({ container: { hostname: 'given' } }), 'given');
  for (const other of [
    { readonly: true },
    { use: { isPinned: false } },
    { use: { hasManyWriters: true } },
    { service: 'step', ownedBy: 'mq' },
    { sources: ['data', '/var/run/docker.sock'] },
    { sources: ['data', '/run/swarm'] },
    { container: { env: ['DOCKER_HOST=tcp://socket-proxy:2375'] } },
  ])
    assert.equal(await start(other), '', JSON.stringify(other));
});
