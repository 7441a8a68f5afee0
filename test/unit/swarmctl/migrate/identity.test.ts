import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withMigratedIdentity } from '../../../../common/stacks/migrated-identity.ts';
import { engines, mount, plan, service, task, volume } from './swarms.ts';

const ContainerSpec = {
  Image: 'app',
  Mounts: [mount('data')],
  Hostname: '{{.Node.Hostname}}',
  Env: ['RABBITMQ_NODENAME=rabbit@{{.Node.Hostname}}', 'HOST={{.Node.Hostname}}'],
};
const BROKER = service('mq_broker', [], {}, { ContainerSpec });
const MQ = {
  services: [BROKER],
  tasks: [task('mq_broker', 'old-2')],
  engines: engines([volume('data')]),
};

test('a writer that is named after its node keeps that name, also in later deploys', () => {
  const { spec, batch } = plan(MQ);
  for (const one of [spec, withMigratedIdentity(BROKER.Spec, batch?.records.get('mq'))]) {
    const { Hostname, Env } = one?.TaskTemplate.ContainerSpec ?? {};
    assert.deepEqual(
      [Hostname, Env],
      ['old-2', ['RABBITMQ_NODENAME=rabbit@old-2', 'HOST={{.Node.Hostname}}']],
    );
  }
});

test('several such tasks need a decision', () => {
  const source = {
    ...MQ,
    services: [service('mq_broker', [], { Mode: { Global: {} } }, { ContainerSpec })],
  };
  assert.match(plan(source).text, /BLOCKED: .*--skip-data mq_broker:hostname/);
  assert.match(plan(source, {}, { skipData: ['mq_broker:hostname'] }).text, /copy volume/);
});

test("a Compose project behind a proxy keeps Compose's labels", () => {
  const proxy = service('site_proxy', [mount('/var/run/docker.sock', 'bind')]);
  const { batch } = plan({
    services: [proxy],
    tasks: [task('site_proxy', 'old-1')],
    project: { name: 'site', directory: '/srv/site' },
  });
  const { TaskTemplate } = withMigratedIdentity(
    service('site_web').Spec,
    batch?.records.get('site'),
  );
  assert.deepEqual(TaskTemplate.ContainerSpec?.Labels, {
    'com.docker.compose.project': 'site',
    'com.docker.compose.service': 'web',
  });
});

test('a writer keeps its host name on the way back, and moves in again as its file has it', () => {
  const db = service('mq_broker', [mount('data')]);
  const running = (Id: string, one: typeof db) => {
    const own = task('mq_broker', 'old-2');
    const Status = { ...own.Status, ContainerStatus: { ContainerID: Id, PID: 1, ExitCode: 0 } };
    const container = { Id, Names: [], ImageID: '', State: 'running', Labels: null, Mounts: [] };
    return plan({
      services: [one],
      tasks: [{ ...own, Status }],
      engines: engines([volume('data')], [container]),
    });
  };
  const first = running('a'.repeat(64), db);
  const returned = first.batch?.writers[0]?.wayBack.spec;
  assert.equal(returned?.TaskTemplate.ContainerSpec?.Hostname, 'a'.repeat(12));
  const { spec, batch } = running('b'.repeat(64), service('mq_broker', [], returned));
  assert.deepEqual(batch?.copies[0]?.hostnames, first.batch?.copies[0]?.hostnames);
  assert.deepEqual(
    [spec?.Labels, spec?.TaskTemplate.ContainerSpec, spec?.TaskTemplate.Placement?.Constraints],
    [db.Spec.Labels, db.Spec.TaskTemplate.ContainerSpec, []],
  );
});
