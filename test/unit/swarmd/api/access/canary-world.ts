import type { TestContext } from 'node:test';
import { Alert } from '../../../../../proto/gen/swarm/alerts.ts';
import { BackupTarget } from '../../../../../proto/gen/swarm/backups.ts';
import {
  Cluster,
  CronStatus,
  JobRun_State,
  Service,
  Task,
  VolumeMove,
} from '../../../../../proto/gen/swarm/objects.ts';
import { VolumeProtection } from '../../../../../proto/gen/swarm/protection.ts';
import { ServiceSpec } from '../../../../../proto/gen/swarm/specs.ts';
import { Stack, Stack_State, StackRevision_State } from '../../../../../proto/gen/swarm/stacks.ts';
import { TaskState, UpdateStatus_UpdateState } from '../../../../../proto/gen/swarm/types.ts';
import { NODE_ID } from '../bench.ts';
import { addRoutes } from '../route-fixture.ts';
import { CANARY, serviceSpec, upgradeNodes, type World, world } from './world.ts';

const Env = [`KEY=${CANARY}`];
const Options = { type: CANARY, device: `:/${CANARY}`, o: `addr=${CANARY}` };
const Mounts = [
  { Type: 'volume', Source: 'a_share', Target: '/s', VolumeOptions: { DriverConfig: { Options } } },
];
const HOOKED = {
  Type: 'volume',
  Source: 'a_hooked',
  Target: '/h',
  VolumeOptions: { Labels: { 'swarm.volume.snapshot.before': CANARY } },
};

/** A world with a canary in each sensitive field of stack `a`, and `error` wherever a release stored one. */
export async function canaryWorld(t: TestContext, error: string) {
  const base = await world(t);
  await upgradeNodes(base.manager);
  await requestCanaries(base);
  await storeCanaries(base, error);
  await reportCanaries(t, base, error);
  const named = { ...base.objects.a, node: NODE_ID, job: 'a_cron', 'volume-move': 'move' };
  return { ...base, named };
}

async function requestCanaries({ manager, root, workload }: World): Promise<void> {
  const LogDriver = { Name: 'json-file', Options: { tag: CANARY } };
  const Labels = { 'swarm.container.pre-stop': `echo ${CANARY}` };
  const ContainerSpec = { Image: 'proxy', Env: [`KEY=${CANARY}`], Labels, Mounts };
  const Sidecars = [{ Name: 'proxy', ContainerSpec, LogDriver }];
  await workload(serviceSpec('a', 'db', { Mounts, Labels }, { LogDriver, Sidecars }));
  const db = {
    Key: 'db',
    Spec: serviceSpec('a', 'db', { Env: [`NEW=${CANARY}`] }),
    PreStart: [{ Image: 'alpine', Env, Mounts }],
    RegistryAuth: btoa(JSON.stringify({ username: CANARY, password: CANARY })),
  };
  const files = [{ Name: 'a_file', Data: btoa(CANARY) }];
  await root('/stacks/a/deploy', { Spec: { Services: [db], Secrets: files, Configs: files } });
  await root('/services/create', {
    ...serviceSpec('a', 'cron'),
    Labels: { 'swarm.cron.schedule': '@daily' },
    Mode: { ReplicatedJob: {} },
  });
  const Secret = CANARY.repeat(3);
  await root('/webhooks/create', { Name: 'chat', URL: `http://127.0.0.1/${CANARY}`, Secret });
  await addRoutes(manager, 'a', 'shop.test:80');
  await workload(serviceSpec('a', 'hooked', { Mounts: [HOOKED] }));
  await root('/routes/config', {
    ACMEEmail: `${CANARY}@shop.test`,
    ACMEEABKeyID: CANARY,
    ACMEEABHMACKey: btoa(CANARY),
  });
  manager.node.drivers.proxy.log('shop.test', `/${CANARY}`, 0);
}

async function storeCanaries({ manager }: World, error: string): Promise<void> {
  const logDriver = { name: 'json-file', options: { mode: CANARY } };
  await manager.control.store.update((tx) => {
    for (const task of [...tx.all('task')]) {
      const status = { state: TaskState.REJECTED, err: error, timestamp: new Date() };
      tx.update('task', Task.fromPartial({ ...task, status, desiredState: TaskState.SHUTDOWN }));
    }
    for (const service of [...tx.all('service')]) {
      const { spec, cronStatus } = service;
      const changes = {
        spec: ServiceSpec.fromPartial({ ...spec, task: { ...spec?.task, logDriver } }),
        previousSpec: spec,
        updateStatus: { state: UpdateStatus_UpdateState.PAUSED, message: `paused: ${error}` },
        cronStatus:
          cronStatus &&
          CronStatus.fromPartial({ runs: [{ state: JobRun_State.FAILED, message: error }] }),
      };
      tx.update('service', Service.fromPartial({ ...service, ...changes }));
    }
    for (const stack of [...tx.all('stack')]) {
      const failure = { state: StackRevision_State.FAILED, message: error };
      const revisions = stack.revisions.map((revision) => ({ ...revision, ...failure }));
      tx.update('stack', Stack.fromPartial({ ...stack, state: Stack_State.FAILED, revisions }));
    }
    for (const cluster of [...tx.all('cluster')]) {
      const externalCas = [{ url: `https://ann:${CANARY}@127.0.0.1`, options: Options }];
      const spec = { ...cluster.spec, caConfig: { externalCas }, taskDefaults: { logDriver } };
      tx.update('cluster', Cluster.fromPartial({ ...cluster, spec }));
    }
    const alert = { id: 'alert', kind: 'crash-loop', objectType: 'service', startSequence: 1 };
    tx.create('alert', Alert.fromPartial({ ...alert, summary: error }));
    const spec = {
      annotations: { name: 'nas' },
      password: CANARY,
      credentials: { sshKey: CANARY },
    };
    const target = { id: 'target', spec, clusterBackups: { error } };
    tx.create('backupTarget', BackupTarget.fromPartial(target));
    const assigned = { standby: { everyMs: 1_000 }, snapshot: { before: [CANARY] } };
    tx.create(
      'protection',
      VolumeProtection.fromPartial({ id: 'a_far', assigned, standby: { error } }),
    );
    tx.create('move', VolumeMove.fromPartial({ id: 'move', error }));
  });
}

async function reportCanaries(
  t: TestContext,
  { manager, objects }: World,
  error: string,
): Promise<void> {
  const { engine } = manager.node;
  const container = await engine.inspect(objects.a['container'] as string);
  t.mock.method(engine, 'inspect', async () => ({
    ...container,
    State: { Error: error, Health: { Log: [{ Output: CANARY }] } },
    HostConfig: { ...(container['HostConfig'] as object), Mounts },
  }));
  t.mock.method(engine, 'wait', async () => ({ exitCode: 1, error }));
  manager.node.drivers.proxy.failure = error;
  engine.logWarnings = () => [error];
  const image = await engine.images.inspect('alpine');
  const history = image.history.map((step) => ({ ...step, createdBy: `ENV ${Env}` }));
  t.mock.method(engine.images, 'inspect', async () => ({ ...image, config: { Env }, history }));
  const event = { type: 'container', id: 'c', attributes: {}, timeMs: Date.now() - 5_000 } as const;
  engine.publish({ ...event, action: `exec_create: echo ${CANARY}` });
}
