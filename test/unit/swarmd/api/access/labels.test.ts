import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { PRE_START_LABEL } from '../../../../../common/api/stacks/stack.ts';
import { POLICY_LABEL_PREFIX } from '../../../../../common/data/backups/policy-labels.ts';
import {
  SCHEDULER_OPTION,
  VIP_OPTION,
} from '../../../../../common/docker/networks/network-options.ts';
import { CRON_LABEL_PREFIX } from '../../../../../common/formats/cron/labels.ts';
import { LABEL_TABLE } from '../../../../../common/workloads/labels/table.ts';
import { OPTION_LABEL_PREFIX } from '../../../../../common/workloads/options/table.ts';
import { type Service, Task } from '../../../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../../../proto/gen/swarm/types.ts';
import { ROUTE_TABLE } from '../../../../../swarmd/api/access/route-table.ts';
import { inStack, serviceSpec, user, world } from './world.ts';

const MODULES = ['common', 'dashboard', 'manager', 'netdriver', 'swarmctl', 'swarmd', 'worker'];
const NOT_LABELS = [
  ...['swarm.', CRON_LABEL_PREFIX, OPTION_LABEL_PREFIX, POLICY_LABEL_PREFIX],
  OPTION_LABEL_PREFIX.slice(0, -1),
  ...[VIP_OPTION, SCHEDULER_OPTION],
  ...Object.values(ROUTE_TABLE).map(([, action]) => action),
  // An OCI annotation, and a host name in a help text.
  ...['swarm.reserved-devices', 'swarm.example.com'],
  // A user's label that is no typo of `swarm.routes`.
  'swarm.roles',
];

const withVolume = (Labels: object) => ({
  Mounts: [{ Type: 'volume', Source: 'a_data', Target: '/data', VolumeOptions: { Labels } }],
});

test('every swarm.* label in the sources has a row in common/workloads/labels/table.ts', () => {
  const keys = MODULES.flatMap((module) =>
    readdirSync(module, { recursive: true, encoding: 'utf8' })
      .filter((file) => /\.tsx?$/.test(file))
      .flatMap((file) => readFileSync(`${module}/${file}`, 'utf8').split('\n'))
      .filter((line) => !/^\s*(\/\/|\/?\*)/.test(line))
      .flatMap((line) => line.match(/(?<=['"`])swarm\.[\w.${}-]*/g) ?? []),
  );
  assert.ok(keys.includes(PRE_START_LABEL));
  assert.deepEqual(
    keys.filter((key) => !LABEL_TABLE.has(key) && !NOT_LABELS.includes(key)),
    [],
  );
});

test('a deployer writes only the labels that the table gives it, on every kind', async (t) => {
  const { actAs, send } = await world(t);
  actAs(user('deployer'));
  const refused = [PRE_START_LABEL, 'swarm.shared-with', 'swarm.new', 'com.docker.swarm.task.id'];
  for (const key of refused) {
    const Labels = { ...inStack('a'), [key]: 'a_web' };
    const Spec = serviceSpec('a', 'new');
    const PreStart = [{ Image: 'alpine', Labels }];
    const requests: [string, object][] = [
      ['/services/create', { ...Spec, Labels }],
      ['/services/create', serviceSpec('a', 'new', { Labels })],
      ['/services/create', serviceSpec('a', 'new', withVolume(Labels))],
      ['/stacks/a/deploy', { Spec: { Services: [{ Key: 'new', Spec, PreStart }] } }],
      ['/networks/create', { Name: 'a_new', Driver: 'overlay', Labels }],
      ['/secrets/create', { Name: 'a_new', Data: 'eA==', Labels }],
      ['/configs/create', { Name: 'a_new', Data: 'eA==', Labels }],
    ];
    for (const [path, body] of requests) {
      const { status, text } = await send('node', 'POST', path, body);
      assert.equal(status, 403, `${key}, ${path}: ${text}`);
      assert.ok(text.includes(`the label ${key}`), text);
    }
  }
  const create = (container: object) =>
    send('node', 'POST', '/services/create', serviceSpec('a', 'new', container));
  assert.match((await create({ Labels: { 'swarm.version': '2' } })).text, /belongs on a secret/);
  const Labels = { 'swarm.container.shm-size': '1m', 'swarm.rebalance': 'auto', free: 'x' };
  const { text } = await create({ Labels, ...withVolume({ 'swarm.volume.policy': 'any' }) });
  assert.match(text, /"ID"/);
});

test("a deployer's pre-start steps get the server's label", async (t) => {
  const { actAs, send } = await world(t);
  actAs(user('deployer'));
  const Services = [{ Key: 'new', Spec: serviceSpec('a', 'new'), PreStart: [{ Image: 'alpine' }] }];
  const { status, text } = await send('node', 'POST', '/stacks/a/deploy', { Spec: { Services } });
  assert.equal(status, 200, text);
  assert.match(text, /"Kind":"pre-start"/);
});

test('a deployer keeps stored labels, but does not change them', async (t) => {
  const { actAs, manager, root, send } = await world(t);
  const spec = (value: string, Image: string) => {
    const Labels = { ...inStack('a'), 'swarm.cronjob.enable': value };
    return { ...serviceSpec('a', 'old', { Image, Labels, ...withVolume(Labels) }), Labels };
  };
  await root('/services/create', spec('true', 'alpine:1'));
  const { Version } = (await manager.call('GET', '/services/a_old')).json;
  const path = `/services/a_old/update?version=${Version.Index}`;
  actAs(user('deployer'));
  assert.equal((await send('node', 'POST', path, spec('false', 'alpine:2'))).status, 403);
  const { status, text } = await send('node', 'POST', path, spec('true', 'alpine:2'));
  assert.equal(status, 200, text);
});

test('the pre-start label is refused to an admin, and a stored one suppresses no alert', async (t) => {
  const { manager, root } = await world(t);
  const noRestart = { RestartPolicy: { Condition: 'none' } };
  const job = { ...serviceSpec('a', 'job', {}, noRestart), Mode: { ReplicatedJob: {} } };
  const Labels = { [PRE_START_LABEL]: 'a_web' };
  assert.equal((await manager.call('POST', '/services/create', { ...job, Labels })).status, 400);
  const { ID } = await root('/services/create', job);
  await manager.control.store.update((tx) => {
    const service = structuredClone(tx.get('service', ID)) as Service;
    Object.assign(service.spec?.annotations?.labels ?? {}, Labels);
    tx.update('service', service);
    const run = { id: 'run', serviceId: ID, spec: service.spec?.task, jobIteration: { index: 0 } };
    const status = { state: TaskState.FAILED, err: 'task: non-zero exit (1)' };
    tx.create('task', Task.fromPartial({ ...run, status, desiredState: TaskState.SHUTDOWN }));
  });
  assert.match((await manager.call('GET', '/alerts')).text, /job-failed/);
});
