import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SHARED_LABEL } from '../../../../../common/api/access/roles.ts';
import { judge } from '../../../../../manager/admission/policy/judge.ts';
import { VolumeClaim } from '../../../../../proto/gen/swarm/objects.ts';
import fc from '../../../../support/fast-check.ts';
import { inStack, serviceSpec, user, world } from './world.ts';

const volume = (Source: string, VolumeOptions?: object) => ({
  Mounts: [{ Type: 'volume', Source, Target: '/data', VolumeOptions }],
});
const secret = (SecretName: string) => ({
  Secrets: [{ SecretName, File: { Name: 'f', UID: '0', GID: '0' } }],
});
const BIND = { Mounts: [{ Type: 'bind', Source: '/canary', Target: '/data' }] };

/** Parts of a container spec, each with whether it stays within stack `a`. */
const CONTAINER_PARTS: [isConfined: boolean, part: object][] = [
  [true, volume('a_data')],
  [true, volume('{{.Service.Name}}-{{.Task.Slot}}')],
  [true, volume('common')],
  [true, { Sysctls: { 'net.core.somaxconn': '1024' }, CapabilityDrop: ['ALL'] }],
  [true, { Hostname: '{{.Node.Hostname}}', Labels: { 'swarm.container.shm-size': '1m' } }],
  [true, secret('a_secret')],
  [false, BIND],
  [false, volume('a_data', { DriverConfig: { Options: { o: 'bind', device: '/canary' } } })],
  [false, volume('a_data', { Labels: { [SHARED_LABEL]: '*' } })],
  ...['a_nfs', 'a_unreported', 'b_data', 'a_b_data', 'a_{{"b"}}_data', '{{"b_data"}}'].map(
    (name): [boolean, object] => [false, volume(name)],
  ),
  [false, secret('b_secret')],
  [false, { Configs: [{ ConfigName: 'b_config', File: { Name: 'f', UID: '0', GID: '0' } }] }],
  [false, { CapabilityAdd: ['CAP_SYS_TIME'] }],
  [false, { Privileges: { Seccomp: { Mode: 'unconfined' } } }],
  [false, { Sysctls: { 'vm.swappiness': '1' } }],
  [false, { Labels: { 'swarm.container.pid': 'host' } }],
  [false, { Labels: inStack('b') }],
];
const TASK_PARTS: [isConfined: boolean, part: object][] = [
  [true, {}],
  [true, { Networks: [{ Target: 'a_net', Aliases: ['bdb'] }] }],
  [true, { Networks: [{ Target: 'proxy', Aliases: ['shop'] }] }],
  [false, { Networks: [{ Target: 'b_net' }] }],
  [false, { Networks: [{ Target: 'proxy', Aliases: ['bdb'] }] }],
  [false, { LogDriver: { Options: { 'syslog-address': 'udp://canary.invalid' } } }],
];

test('no accepted spec reaches a canary, and every confined one is accepted', async (t) => {
  const { actAs, manager, root, send } = await world(t);
  const Labels = { [SHARED_LABEL]: 'a,b' };
  await root('/volumes/create', { Name: 'common', Labels, DriverOpts: { type: 'tmpfs' } });
  const stamp = { id: 'x', origin: { sharedWith: ['a', 'b'], hasOptions: true } };
  const reported = VolumeClaim.fromPartial({ id: 'n/common', volume: 'common', stamp });
  await manager.control.store.update((tx) => tx.create('claim', reported));
  await root('/volumes/create', { Name: 'a_unreported' });
  await root('/networks/create', { Name: 'proxy', Labels, Driver: 'overlay' });
  const Networks = [{ Target: 'proxy' }, { Target: 'b_net' }];
  await root('/services/create', serviceSpec('b', 'front', {}, { Networks }));
  await root('/services/create', serviceSpec('a_b', 'other'));
  actAs(user('deployer'));
  const check = async (container: object, task: object, isConfined: boolean, way: number) => {
    const Spec = serviceSpec('a', 'web', way === 3 ? {} : container, task);
    const deploy = {
      DryRun: true,
      Spec: { Services: [{ Key: 'web', Spec, PreStart: way === 3 ? [container] : [] }] },
    };
    // The name is taken and the version is stale, so that nothing is stored.
    const path =
      ['/services/create', '/services/a_web/update?version=1'][way] ?? '/stacks/a/deploy';
    const { status, text } = await send('node', 'POST', path, way < 2 ? Spec : deploy);
    assert.equal(
      status === 403,
      !isConfined,
      `${path} ${JSON.stringify([container, task])}: ${text}`,
    );
  };
  for (const [isConfined, part] of CONTAINER_PARTS) await check(part, {}, isConfined, 0);
  for (const [isConfined, part] of TASK_PARTS) await check({}, part, isConfined, 0);
  const parts = fc.uniqueArray(fc.constantFrom(...CONTAINER_PARTS), {
    maxLength: 2,
    comparator: ([, x], [, y]) => Object.keys(x).some((key) => key in y),
  });
  await fc.assert(
    fc.asyncProperty(parts, fc.constantFrom(...TASK_PARTS), fc.nat(3), (chosen, task, way) => {
      const isConfined = [...chosen, task].every(([confined]) => confined);
      return check(Object.assign({}, ...chosen.map(([, part]) => part)), task[1], isConfined, way);
    }),
    { seed: 30, numRuns: 150 },
  );
  await check({ Hostname: 'bdb' }, { Networks: [{ Target: 'proxy' }] }, false, 0);
  for (const spec of [
    serviceSpec('b', 'new'),
    serviceSpec('a', 'b_c'),
    { ...serviceSpec('a', ''), Name: 'b_new' },
  ]) {
    assert.equal((await send('node', 'POST', '/services/create', spec)).status, 403, spec.Name);
  }
});

test('a field without a rule is refused', async (t) => {
  const { manager } = await world(t);
  const violations = manager.control.store.view((tx) => {
    const spec = { ...tx.find('service', { name: 'a_web' })[0]!.spec!, added: 1 };
    return judge(
      { tx, caller: user('deployer'), stacks: () => [], volumes: [] },
      { kind: 'service', spec },
    );
  });
  assert.deepEqual(violations, ['it has the unknown field added']);
});

test('an admin’s privileged service cannot be entered, changed or restored', async (t) => {
  const { actAs, manager, objects, root, send, workload } = await world(t);
  const spec = serviceSpec('a', 'agent', BIND);
  const { container } = await workload(spec);
  const update = async (query = '') =>
    `/services/a_agent/update?version=${(await manager.call('GET', '/services/a_agent')).json.Version.Index}${query}`;
  const status = async (path: string, body: object) =>
    (await send('cluster', 'POST', path, body)).status;
  actAs(user('deployer'));
  const own = `/containers/${objects.a['container']}/exec`;
  assert.equal(await status(own, { Cmd: ['true'] }), 201);
  assert.equal(await status(own, { Cmd: ['true'], Privileged: true }), 403);
  assert.equal(
    await status(`/exec/${(await root(own, { Cmd: ['true'], Privileged: true })).Id}/start`, {}),
    403,
  );
  assert.equal(await status(`/containers/${container}/exec`, { Cmd: ['true'] }), 403);
  assert.equal(
    await status(await update(), serviceSpec('a', 'agent', { ...BIND, Image: 'other' })),
    403,
  );
  assert.equal(
    await status(await update(), { ...spec, Mode: { Replicated: { Replicas: 2 } } }),
    200,
  );
  assert.equal(await status(await update('&rollback=previous'), spec), 200);
  await root(await update(), serviceSpec('a', 'agent'));
  assert.equal(await status(await update('&rollback=previous'), spec), 403);

  const deploy = (Spec: object) => ({ Force: true, Spec: { Services: [{ Key: 'agent', Spec }] } });
  await root('/stacks/a/deploy', deploy(spec));
  await root('/stacks/a/deploy', deploy(serviceSpec('a', 'agent', { Image: 'other' })));
  assert.equal(await status('/stacks/a/rollback', { Revision: 1 }), 403);
});

test('a config that a revision of a privileged service uses cannot be replaced', async (t) => {
  const { actAs, manager, root, send } = await world(t);
  const uses = (ConfigName: string) => ({
    Configs: [{ ConfigName, File: { Name: 'f', UID: '0', GID: '0' } }],
  });
  const deploy = (agent: object, app: object) => {
    const Services = Object.entries({ agent: { ...BIND, ...agent }, app }).map(([Key, part]) => ({
      Key,
      Spec: serviceSpec('a', Key, part),
    }));
    return root('/stacks/a/deploy', { Force: true, Spec: { Services } });
  };
  await root('/configs/create', { Name: 'a_own', Labels: inStack('a'), Data: btoa('own') });
  await deploy(uses('a_config'), uses('a_own'));
  await deploy({}, {});
  actAs({ ...user('deployer'), Stacks: ['a', 'c'] });
  const { Version, Spec } = (await manager.call('GET', '/configs/a_config')).json;
  const relabel = (stack: string) =>
    send('node', 'POST', `/configs/a_config/update?version=${Version.Index}`, {
      ...Spec,
      Labels: inStack(stack),
    });
  assert.equal((await send('node', 'DELETE', '/configs/a_config')).status, 403);
  assert.equal((await relabel('c')).status, 403);
  assert.equal((await relabel('a')).status, 200);
  assert.equal((await send('node', 'DELETE', '/configs/a_own')).status, 204);
});

test('a stack cannot be removed with a config of another stack’s privileged revision', async (t) => {
  const { actAs, root, send } = await world(t);
  const deploy = (stack: string, ConfigName?: string) => {
    const Configs = ConfigName ? [{ ConfigName, File: { Name: 'f', UID: '0', GID: '0' } }] : [];
    const Services = [{ Key: 'agent', Spec: serviceSpec(stack, 'agent', { ...BIND, Configs }) }];
    return root(`/stacks/${stack}/deploy`, { Force: true, Spec: { Services } });
  };
  await deploy('a', 'b_config');
  await deploy('a');
  await root('/configs/create', { Name: 'c_own', Labels: inStack('c'), Data: btoa('own') });
  await deploy('c', 'c_own');
  actAs({ ...user('deployer'), Stacks: ['a', 'b', 'c'] });
  const refused = await send('node', 'DELETE', '/stacks/b?detach=1');
  assert.equal(refused.status, 403);
  assert.match(refused.text, /a_agent.*config b_config/);
  assert.equal((await send('node', 'DELETE', '/stacks/c?detach=1')).status, 200);
});
