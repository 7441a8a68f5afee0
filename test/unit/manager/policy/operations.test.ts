import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CRON_LABELS } from '../../../../common/formats/cron/labels.ts';
import { OWNED_KINDS } from '../../../../manager/model/owners.ts';
import { withContainer } from '../../../../manager/model/specs/specs.ts';
import {
  authorizeForOlderLeader,
  type ControlApi,
  controlVia,
  leaderControl,
} from '../../../../manager/server/operations.ts';
import { type OperationName, POLICIES } from '../../../../manager/server/policies.ts';
import {
  ControlService,
  UpdateServiceRequest_Rollback as Rollback,
} from '../../../../proto/gen/swarm/control.ts';
import type { Service } from '../../../../proto/gen/swarm/objects.ts';
import type { RequestOrigin } from '../../../../proto/gen/swarm/origin.ts';
import type { ServiceSpec } from '../../../../proto/gen/swarm/specs.ts';
import { nodeOfRelease } from '../../../support/releases.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';
import { type Bench, controlBench, networkSpec, serviceSpec } from '../control-fixture.ts';
import { deployOf, service } from '../stacks/models.ts';
import { DENIED, fileSpec, inStack, originOf, takeOver } from './fixture.ts';

const DEPLOYER = originOf('deployer');
/** These require feature level 3 or 4, so their features' own tests check their policies. */
const LEVEL_3_OPERATIONS = [
  'renewCertificate',
  'internalRoot',
  'serviceMetrics',
  'awaitRoutes',
  'probeSite',
  'startBackup',
  'startRestore',
  'startStackRestore',
  'startRemoval',
  'cancelBackupRun',
  'promoteVolume',
  'cancelPromotion',
  'stopService',
  'startService',
  'restartService',
  'promoteService',
  'createOneOff',
  'releaseStackVolume',
];
const NAMES = Object.keys(ControlService).filter(
  (name) => !LEVEL_3_OPERATIONS.includes(name),
) as OperationName[];

function updateOf({ id, meta }: Service, spec: ServiceSpec | undefined) {
  return { serviceId: id, version: meta?.version, spec, rollback: Rollback.NONE };
}

/** A valid request in stack `app` for each operation that is open to non-admins, in a workable order. */
async function requestsFor({ control }: Bench): Promise<[OperationName, never][]> {
  const mode = {
    $case: 'replicatedJob',
    replicatedJob: { maxConcurrent: 1, totalCompletions: 1 },
  } as const;
  const annotations = {
    name: 'app_old',
    labels: { ...inStack('').annotations.labels, [CRON_LABELS.schedule]: '0 0 * * *' },
  };
  const { service: job } = await control.createService({
    spec: serviceSpec('', { annotations, mode }),
  });
  const { network } = await control.createNetwork({ spec: networkSpec('', inStack('app_old')) });
  const spec = fileSpec('app_old');
  const { secret } = await control.createSecret({ spec });
  const { config } = await control.createConfig({ spec });
  await control.deployStack(deployOf([service('web')]));
  return Object.entries({
    createService: { spec: serviceSpec('', inStack('app_new')) },
    createNetwork: { spec: networkSpec('', inStack('app_new')) },
    createSecret: { spec: fileSpec('app_new') },
    createConfig: { spec: fileSpec('app_new') },
    planService: { update: updateOf(job, job.spec) },
    updateService: updateOf(job, job.spec),
    updateSecret: { secretId: secret.id, version: secret.meta?.version, spec },
    updateConfig: { configId: config.id, version: config.meta?.version, spec },
    runJob: { serviceId: job.id },
    removeService: { id: job.id },
    removeNetwork: { id: network.id },
    removeSecret: { id: secret.id },
    removeConfig: { id: config.id },
    deployStack: deployOf([service('api')], { force: true, prune: true }),
    rollbackStack: { name: 'app', revision: 1 },
    removeStack: { name: 'app' },
  }) as [OperationName, never][];
}

/** A follower whose leader ignores the caller, as 0.2.0 does. */
async function behindOlderLeader({ control, store, context }: Bench): Promise<ControlApi> {
  const node = nodeOfRelease('manager-2', 'current');
  const description = { ...node.description!, featureLevel: 2 };
  await store.update((tx) => tx.create('node', { ...node, description }));
  const leader = controlVia((name, request) => control[name](request));
  return authorizeForOlderLeader(leader, { ...context, catchUp: async () => undefined });
}

for (const isOlder of [false, true]) {
  test(`every operation checks role and stack, with ${isOlder ? 'an older' : 'a current'} leader`, async () => {
    const bench = await controlBench();
    const control = isOlder ? await behindOlderLeader(bench) : bench.control;
    const requests = await requestsFor(bench);
    for (const [name, request] of requests) {
      for (const origin of [originOf('viewer'), originOf('deployer', 'other')])
        await assert.rejects(control[name](request, origin), DENIED, name);
      await control[name](request, DEPLOYER);
    }
    for (const name of NAMES.filter((one) => !requests.some(([open]) => open === one))) {
      assert.equal(POLICIES[name], 'admin', `${name} needs a policy, and a request in this test`);
      await assert.rejects(control[name]({} as never, DEPLOYER), DENIED, name);
    }
  });
}

test('a handover counts before it is committed', async () => {
  const bench = await controlBench();
  const requests = (await requestsFor(bench)).filter(([name]) => !name.startsWith('create'));
  await Promise.all([
    ...OWNED_KINDS.map((kind) => takeOver(bench.store, kind, 'app_old')),
    ...requests.map(([name, request]) =>
      assert.rejects(bench.control[name](request, DEPLOYER), DENIED, name),
    ),
  ]);
});

test('a privileged service can only be scaled, and a lost race can be retried', async () => {
  for (const origin of [originOf('operator'), DEPLOYER]) {
    const { control } = await controlBench();
    const spec = withContainer(serviceSpec('', inStack('app_web')), {
      capabilityAdd: ['CAP_SYS_TIME'],
    });
    const { service: created } = await control.createService({ spec });
    const changed = withContainer(spec, { image: 'other' });
    await assert.rejects(control.updateService(updateOf(created, changed), origin), DENIED);
    const scaled: ServiceSpec = {
      ...spec,
      mode: { $case: 'replicated', replicated: { replicas: 3 } },
    };
    const { service: read } = await control.updateService(updateOf(created, scaled), origin);
    assert.deepEqual(read.spec?.mode, scaled.mode);
    await control.updateService(updateOf(read, changed));
    await assert.rejects(control.updateService(updateOf(read, spec), origin), {
      code: 'SWM_OUT_OF_SEQUENCE',
    });
  }
});

test('fixed subnets leave address space for other stacks', async () => {
  const { control } = await controlBench();
  const specOf = (subnet: string) =>
    networkSpec('', {
      ...inStack(`app_${subnet.replace(/\W/g, '-')}`),
      ipam: { configs: [{ subnet }] },
    });
  const create = (subnet: string, origin?: RequestOrigin) =>
    control.createNetwork({ spec: specOf(subnet) }, origin);
  for (const subnet of ['10.0.0.0/9', '172.16.0.0/12', '128.0.0.0/1', 'fd00::/8'])
    await assert.rejects(create(subnet, DEPLOYER), /would take over 25 %/, subnet);
  const model = { networks: ['10.0.0.0/10', '10.64.0.0/10'].map(specOf) };
  const dryRun = deployOf([service('web', { networks: [] })], { model, options: { dryRun: true } });
  await assert.rejects(control.deployStack(dryRun, DEPLOYER), /25 % of 10.0.0.0\/8/);
  const scheduled = deployOf([service('web')], { options: { dryRun: true }, schedule: {} });
  await assert.rejects(control.deployStack(scheduled, DEPLOYER), /Schedule is for admins only/);
  await create('172.28.0.0/16', DEPLOYER);
  await create('10.0.0.0/9');
  await control.createNetwork({ spec: networkSpec('', inStack('app_automatic')) }, DEPLOYER);
});

test('the policy yields to the event loop between the services of a stack', async () => {
  const { context } = await controlBench();
  let [time, turns] = [0, 0];
  // Every reading of this clock ends a time slice.
  const clock = Object.assign(new VirtualClock(), { monotonic: () => 10 * time++ });
  const yieldTurn = async (what?: string) => {
    if (what === 'policy') turns++;
  };
  const services = Array.from({ length: 20 }, (_, index) => service(`s${index}`, { port: 22 }));
  await assert.rejects(
    leaderControl({ ...context, clock, yieldTurn }).deployStack(deployOf(services), DEPLOYER),
    DENIED,
  );
  assert.ok(turns >= services.length, `${turns} turns`);
});
