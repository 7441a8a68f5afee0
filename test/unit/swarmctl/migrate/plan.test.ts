import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NetworkObject } from '../../../../common/api/docker/objects.ts';
import { STACK_LABEL } from '../../../../common/api/stacks/stack.ts';
import { LABELS } from '../../../../swarmctl/cluster/migrate/model.ts';
import { mapNodes } from '../../../../swarmctl/cluster/migrate/plan/nodes.ts';
import { stoppedSpec } from '../../../../swarmctl/cluster/migrate/plan/stopping.ts';
import { engines, mount, node, plan, service, task, volume } from './swarms.ts';

const DB = service('shop_db', [mount('data')]);
const SHOP = {
  services: [DB],
  tasks: [task('shop_db', 'old-2')],
  engines: engines([volume('data')]),
};
const MARKER = {
  ID: 'm',
  Spec: { Name: 'm', Labels: { [STACK_LABEL]: 'shop', [LABELS.origin]: 'old' } },
};
const replicas = (Replicas: number) => ({ Mode: { Replicated: { Replicas } } });

function copyOn(host: string, Users: string[], origin = 'old/id-old-2/data') {
  return {
    ...volume('data', { Labels: { [LABELS.origin]: origin }, Status: { Users } }),
    nodeId: `id-${host}`,
  };
}

function afterStop(source: typeof SHOP): typeof SHOP {
  const services = plan(source).batch?.writers.map(({ workload }) =>
    service(workload.name, [], stoppedSpec(workload)),
  );
  return { ...source, services: services ?? [], tasks: [] };
}

test("only the volume on the task's node is copied, and only a stop makes it final", () => {
  assert.deepEqual(plan(SHOP).copies, ['replace old-2/data new-2/data']);
  assert.equal(plan(SHOP).batch?.isRehearsal, false);
  assert.equal(plan(SHOP, {}, { stopSource: false }).batch?.isRehearsal, true);
});

test('a stopped writer is planned as it ran, in every mode', () => {
  for (const mode of [replicas(1), replicas(3), { Mode: { Global: {} } }]) {
    const live = { ...SHOP, services: [service('shop_db', [mount('data')], mode)] };
    const [before, after] = [plan(live), plan(afterStop(live), {}, { stopSource: false })];
    assert.deepEqual(
      [after.spec?.Mode, after.spec?.Labels, after.copies],
      [mode.Mode, DB.Spec.Labels, before.copies],
    );
    assert.equal(
      after.batch?.writers[0]?.wayBack.command,
      before.batch?.writers[0]?.wayBack.command,
    );
    assert.equal(after.batch?.isRehearsal, false);
  }
});

test('the way back returns a task to the node with its data', () => {
  assert.match(
    plan(SHOP).batch?.writers[0]?.wayBack.command ?? '',
    /--replicas 1 --constraint-add '?node.id==id-old-2/,
  );
});

test('without a task, the user chooses among namesakes', () => {
  const idle = { ...SHOP, services: [service('shop_db', [mount('data')], replicas(0))], tasks: [] };
  assert.match(plan(idle).text, /BLOCKED: volume data is on old-1, old-2/);
  assert.deepEqual(plan(idle, {}, { volume: ['old-1/data'] }).copies, [
    'replace old-1/data new-1/data',
  ]);
});

test('a target volume is replaced or removed only if it is an unused copy', () => {
  for (const host of ['new-1', 'new-2']) {
    assert.match(
      plan(SHOP, { volumes: [copyOn(host, [], '')] }).text,
      /BLOCKED: .*exists here with other data/,
    );
    const used = { volumes: [copyOn(host, ['shop_db.1'])] };
    assert.match(plan(SHOP, used).text, /BLOCKED: .*has been used here/);
    assert.deepEqual(plan(afterStop(SHOP), used).copies, [`keep old-2/data ${host}/data`]);
    const { batch } = plan(SHOP, { volumes: [copyOn(host, [])] });
    assert.deepEqual([batch?.blockers.size, batch?.obsolete.length], [0, host === 'new-1' ? 1 : 0]);
  }
});

test('data that a manual deploy wrote is neither replaced nor taken for the final copy', () => {
  const interrupted = { volumes: [copyOn('new-2', ['shop_db.1'])] };
  const partlyImported = {
    volumes: [copyOn('new-2', ['shop_db.1'], '')],
    services: [DB],
    config: [MARKER],
  };
  for (const target of [interrupted, partlyImported]) {
    assert.match(plan(afterStop(SHOP), target).text, /BLOCKED: .*--use-existing data/);
    const { text } = plan(afterStop(SHOP), target, { useExisting: ['data'] });
    assert.doesNotMatch(text, /BLOCKED|copy volume/);
  }
});

test('skipped data is not replaced by an earlier copy', () => {
  const { text } = plan(SHOP, { volumes: [copyOn('new-2', [])] }, { skipData: ['shop_db:/data'] });
  assert.match(text, /BLOCKED: shop_db would start with an earlier copy/);
});

test('a provided host path counts only once its writer has stopped', () => {
  const bind = mount('/srv/a', 'bind');
  const services = [service('shop_app', [{ ...bind, ReadOnly: true }]), service('shop_db', [bind])];
  const source = { ...SHOP, services, tasks: [...SHOP.tasks, task('shop_app', 'old-2')] };
  const choices = { useExisting: ['/srv/a'] };
  assert.match(plan(source, {}, choices).text, /BLOCKED: .*First stop the writer/);
  assert.match(plan(afterStop(source), {}, choices).text, /use the files at new-2:/);
});

test('an imported stack is left alone, and a foreign one blocks', () => {
  const { batch } = plan(afterStop(SHOP), { services: [DB], config: [MARKER] });
  assert.deepEqual([batch?.services, batch?.copies, batch?.blockers.size], [[], [], 0]);
  assert.match(
    plan(SHOP, { services: [service('shop_web')] }).text,
    /BLOCKED: stack shop exists here/,
  );
});

test('every writer of a volume stops with it', () => {
  const both = {
    ...SHOP,
    services: [DB, service('ops_cron', [mount('data')])],
    tasks: [...SHOP.tasks, task('ops_cron', 'old-2')],
  };
  assert.equal(plan(both).batch?.writers.length, 2);
  assert.match(plan(both, {}, { stack: ['shop'] }).text, /BLOCKED: ops_cron also writes to data/);
  const Mounts = [{ Type: 'volume', Name: 'data', Destination: '/d', RW: true }];
  const container = {
    Id: 'c',
    Names: ['/tool'],
    ImageID: '',
    State: 'running',
    Labels: null,
    Mounts,
  };
  assert.match(
    plan({ ...SHOP, engines: engines([volume('data')], [container]) }).text,
    /BLOCKED: the standalone container tool/,
  );
});

test('copies per node are never merged, and gaps in the slots are closed', () => {
  const tasks = [task('db', 'old-1', 2), task('db', 'old-2', 3)];
  const perNode = { ...SHOP, tasks, services: [service('db', [mount('data')], replicas(2))] };
  assert.match(
    plan(perNode, { nodes: [node('new-1')] }).text,
    /BLOCKED: .*would both become new-1\/data/,
  );
  const services = [service('db', [mount('d{{.Task.Slot}}')], replicas(2))];
  const { copies } = plan({ tasks, services, engines: engines([volume('d2'), volume('d3')]) });
  assert.deepEqual(copies, ['replace old-1/d2 new-1/d2', 'replace old-2/d3 new-2/d1']);
});

test('remote volumes are defined, and unreadable data blocks', () => {
  const withVolume = (fields: object) => ({ ...SHOP, engines: engines([volume('data', fields)]) });
  const { batch, text } = plan(
    withVolume({ Options: { type: 'cifs', device: '//nas/a', o: 'password=canary' } }),
  );
  assert.deepEqual(
    [batch?.copies.length, batch?.definitions.length, batch?.writers.length],
    [0, 2, 1],
  );
  assert.doesNotMatch(text, /canary/);
  assert.match(
    plan(withVolume({ Options: { type: 'none', o: 'bind', device: '/srv/a' } })).text,
    /BLOCKED: .*old-2:\/srv\/a/,
  );
  assert.match(plan(withVolume({ Driver: 'san' })).text, /BLOCKED: .*plugin san/);
  assert.match(plan({ ...SHOP, engines: new Map() }).text, /BLOCKED: .*--source-node old-2=/);
  assert.doesNotMatch(
    plan(withVolume({ Driver: 'san' }), {}, { skipData: ['shop_db:/data'] }).text,
    /BLOCKED/,
  );
});

test('constraints follow the nodes, and must allow the node with the data', () => {
  const nodes = [node('old-1'), node('old-2', { disk: 'ssd' })];
  const placed = (...Constraints: string[]) => ({
    ...SHOP,
    nodes,
    services: [service('shop_db', [mount('data')], {}, { Placement: { Constraints } })],
  });
  const { spec, batch } = plan(
    placed('node.hostname == OLD-2', 'node.id!=id-old-1', 'node.labels.disk==ssd'),
  );
  assert.deepEqual(spec?.TaskTemplate.Placement?.Constraints, [
    'node.hostname==new-2',
    'node.id!=id-new-1',
    'node.labels.disk==ssd',
  ]);
  assert.equal(batch?.blockers.size, 0);
  assert.match(
    plan(placed('node.role==worker'), {}, { node: ['old-2=new-1'] }).text,
    /BLOCKED: the data of shop_db would go to new-1/,
  );
});

test('a recorded pair outlasts a new node, but not --node', () => {
  const targets = [node('new-1', { [LABELS.nodes]: 'id-old-2' }), node('old-2')];
  const pairOf = (...pairs: string[]) => mapNodes([node('old-2')], targets, pairs).get('id-old-2');
  assert.deepEqual([pairOf(), pairOf('old-2=old-2')], targets);
});

test('nothing that has completed runs again', () => {
  const tasks = [task('once', 'old-1', 1, 'complete')];
  const job = [service('once', [], { Mode: { ReplicatedJob: {} } })];
  assert.deepEqual(plan({ tasks, services: job }).batch?.services, []);
  assert.match(
    plan({ tasks: [task('once', 'old-1')], services: job }).text,
    /BLOCKED: job once is still running/,
  );
  const services = [service('once', [], {}, { RestartPolicy: { Condition: 'on-failure' } })];
  assert.deepEqual(plan({ tasks, services }).spec?.Mode, replicas(0).Mode);
});

test("a secret that is unreadable, or not the import's, needs a decision", () => {
  const services = [
    service('app', [], {}, { ContainerSpec: { Image: 'app', Secrets: [{ SecretID: 's' }] } }),
  ];
  const secret = [{ ID: 's', Spec: { Name: 'key', Templating: { Name: 'golang' } } }];
  assert.match(plan({ services, secret }).text, /BLOCKED: secret key is a template/);
  assert.match(plan({ services, secret }, { secret }).text, /BLOCKED: secret key exists here/);
  assert.doesNotMatch(
    plan({ services, secret }, { secret }, { useExisting: ['key'] }).text,
    /BLOCKED|create secret/,
  );
});

test('a chosen subnet must be free', () => {
  const IPAM: NetworkObject['IPAM'] = {
    Driver: 'default',
    Options: null,
    Config: [{ Subnet: '172.30.0.0/24' }],
  };
  const named = (Name: string) => [
    { Id: Name, Name, Driver: 'overlay', Scope: 'swarm', IPAM } as NetworkObject,
  ];
  const source = {
    networks: named('a'),
    services: [service('app', [], {}, { Networks: [{ Target: 'a' }] })],
  };
  assert.match(plan(source).text, /create network a, 172.30.0.0\/24/);
  assert.match(plan(source, { networks: named('b') }).text, /BLOCKED: .*overlaps network b/);
});

test('a choice that names nothing is refused', () => {
  for (const key of ['stack', 'service', 'exclude', 'volume', 'skipData', 'node'])
    assert.throws(() => plan(SHOP, {}, { [key]: ['typo'] }), /the source has no .*"typo"/);
});

test('replicas with many writers follow their one copy, and separate copies block them', () => {
  const many = { ...mount('data'), VolumeOptions: { Labels: { 'swarm.volume.writers': 'many' } } };
  const shop = (data: typeof many | ReturnType<typeof mount>, second: string) => ({
    ...SHOP,
    services: [service('shop_db', [data], replicas(2))],
    tasks: [task('shop_db', 'old-2'), task('shop_db', second, 2)],
  });
  assert.match(plan(shop(mount('data'), 'old-2')).text, /is constrained to.*x-writers: many/s);
  assert.doesNotMatch(plan(shop(many, 'old-2')).text, /is constrained to|BLOCKED/);
  assert.match(plan(shop(many, 'old-1')).text, /BLOCKED: volume data .* separate copies/);
});
