import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  hookFailureText,
  sidecarText,
  withoutCheckOutput,
} from '../../../../../common/workloads/tasks/errors.ts';
import { Task } from '../../../../../proto/gen/swarm/objects.ts';
import { serviceSpec, upgradeNodes, user, world } from './world.ts';

const withSidecar = (container: object, fields: object = {}) =>
  serviceSpec(
    'a',
    'new',
    {},
    { Sidecars: [{ Name: 'side', ContainerSpec: { Image: 'alpine', ...container }, ...fields }] },
  );

test('admission and the deployer policy apply to sidecars and hooks', async (t) => {
  const { actAs, manager, root, send } = await world(t);
  await upgradeNodes(manager);
  await root('/services/create', serviceSpec('a_x', 'db'));
  actAs(user('deployer'));
  const hook = { 'swarm.container.pre-stop': '[{"command":["true"],"privileged":true}]' };
  const cases: [object, RegExp][] = [
    [withSidecar({ CapabilityAdd: ['NET_ADMIN'] }), /sidecar side: it adds the capability/],
    [
      withSidecar({ Mounts: [{ Type: 'volume', Source: 'b_data', Target: '/d' }] }),
      /sidecar side: .*b_data/,
    ],
    [withSidecar({ Labels: hook }), /sidecar side: it has a privileged pre-stop hook/],
    [
      withSidecar({ Labels: { 'swarm.container.network-mode': 'container:b_web' } }),
      /only on the main/,
    ],
    [withSidecar({}, { Name: 'x_db' }), /reserved for stack a_x/],
    [withSidecar({}, { Name: 'web' }), /a_web already runs as a service/],
    [withSidecar({}, { Name: 'a/b' }), /invalid sidecar name/],
    [withSidecar({}, { Awaits: ['side'] }), /only the sidecars before it/],
    [withSidecar({}, { Networks: [] }), /cannot have Networks/],
    [withSidecar({ Labels: { 'swarm.container.pre-stop': 'sync' } }), /"ID"/],
  ];
  for (const [spec, answer] of cases)
    assert.match((await send('node', 'POST', '/services/create', spec)).text, answer);
});

test('a deployer enters a one-off job only if it may enter the task that the job joined', async (t) => {
  const { actAs, manager, objects, send, workload } = await world(t);
  await upgradeNodes(manager);
  const change = (id: string, fields: object) =>
    manager.control.store.update((tx) =>
      tx.update('task', Task.fromPartial({ ...tx.get('task', id), ...fields })),
    );
  const vpn = await workload(withSidecar({ CapabilityAdd: ['NET_ADMIN'] }));
  const job = await workload(serviceSpec('a', 'job'));
  await change(vpn.task, { status: { container: { containerId: 'vpn' } } });
  await change(objects.a['task'] ?? '', { status: { container: { containerId: 'web' } } });
  actAs(user('deployer'));
  const answers = { web: /"Id"/, vpn: /adds the capability/, gone: /no longer exists/ };
  for (const [joinedContainerId, answer] of Object.entries(answers)) {
    await change(job.task, { oneOff: { joinedContainerId } });
    const { text } = await send('node', 'POST', `/containers/${job.container}/exec`, {
      Cmd: ['true'],
    });
    assert.match(text, answer);
  }
});

test("an operator's client keeps the sidecars that it drops or reads redacted", async (t) => {
  const { actAs, manager, root, send } = await world(t);
  await upgradeNodes(manager);
  await root(
    '/services/create',
    withSidecar({ Env: ['KEY=value'], Labels: { 'swarm.container.pre-stop': 'sync' } }),
  );
  const stored = async () =>
    (await manager.call('GET', '/services/a_new')).json.Spec.TaskTemplate.Sidecars;
  const update = async (task: object) => {
    const { Spec, Version } = JSON.parse((await send('node', 'GET', '/services/a_new')).text);
    const body = { ...Spec, TaskTemplate: { ...Spec.TaskTemplate, ...task } };
    return (await send('node', 'POST', `/services/a_new/update?version=${Version.Index}`, body))
      .status;
  };
  const before = await stored();
  actAs(user('operator'));
  assert.equal(await update({ ForceUpdate: 1 }), 200);
  assert.equal(await update({ ForceUpdate: 2, Sidecars: undefined }), 200);
  assert.equal(await update({ Sidecars: [] }), 403);
  assert.deepEqual(await stored(), before);
  actAs(user('deployer'));
  assert.equal(await update({ Sidecars: [] }), 200);
  assert.equal(await stored(), undefined);
});

test("a hook's output is hidden like that of a health check", () => {
  for (const outcome of [undefined, { exitCode: 1 }, { timeoutMs: 1_500 }]) {
    const error = (output: string) =>
      sidecarText('db', hookFailureText('post-start hook 2', output, outcome));
    assert.equal(withoutCheckOutput(error('private\ntext')), error(''));
  }
});
