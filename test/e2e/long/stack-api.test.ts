// @covers manager/stacks

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { StackObject, StackPlan, StackRevision } from '../../../common/api/stacks/stack.ts';
import { converges, image, Lab, lines, noLab } from '../lab.ts';

/** The stack routes with real containers and three managers, without swarmctl's Compose loader. */
const skip = noLab;
let lab: Lab;

before(async () => {
  if (!skip) lab = await Lab.up({ managers: 3, workers: 0 });
});
after(async () => {
  await lab?.down();
});

async function call<T>(host: string, method: string, path: string, body?: object): Promise<T[]> {
  const json = body ? ['--json', JSON.stringify(body)] : [];
  const curl = ['curl', '-sS', '--fail-with-body', '--unix-socket', '/run/swarm/swarmd.sock'];
  const output = await lab.exec(host, ...curl, '-X', method, ...json, `http://swarmd${path}`);
  return lines(output).map((line) => JSON.parse(line));
}

async function deploy(host: string, request: object): Promise<StackPlan> {
  return (await call<StackPlan>(host, 'POST', '/stacks/shop/deploy', request))[0]!;
}

async function outcome(host: string): Promise<StackObject> {
  return (await call<StackObject>(host, 'GET', '/stacks/shop?watch=1')).at(-1)!;
}

/** `web` serves the log that its migration appends to, in a volume. */
function shop(password: string, migration = 'cat /run/secrets/password >>/www/index.html') {
  const ContainerSpec = {
    Image: image('busybox'),
    Command: ['httpd', '-f', '-h', '/www'],
    StopSignal: 'SIGKILL',
    Mounts: [{ Type: 'volume', Source: 'shop_www', Target: '/www' }],
    Secrets: [
      { SecretName: 'shop_password', File: { Name: 'password', UID: '0', GID: '0', Mode: 0o444 } },
    ],
  };
  const Spec = {
    Name: 'shop_web',
    TaskTemplate: { ContainerSpec, Networks: [{ Target: 'shop_default' }] },
    UpdateConfig: { Monitor: 1e9 },
    EndpointSpec: { Ports: [{ TargetPort: 80, PublishedPort: 8080 }] },
  };
  const PreStart = [{ Command: ['sh', '-c', `sleep 2; echo migrating; ${migration}`] }];
  return {
    Services: [{ Key: 'web', Spec, PreStart }],
    Networks: [{ Name: 'shop_default' }],
    Secrets: [{ Name: 'shop_password', Data: Buffer.from(password).toString('base64') }],
  };
}

const serves = (host: string, text: string) =>
  converges(async () => assert.equal(await lab.http(host, 8080), text));

test('a deploy survives the loss of the leader, and migrates once', { skip }, async (t) => {
  const leader = await lab.leader('manager-1');
  const other = lab.hosts.find((host) => host !== leader)!;
  await deploy(other, { Spec: shop('a') });
  await assert.rejects(deploy(leader, { Spec: shop('other') }), /stack shop is busy/);
  await converges(async () =>
    assert.match(
      await lab.swarmctl(other, 'service', 'ps', 'shop_web-pre-start-1'),
      /Running|Complete/,
    ),
  );
  await lab.verb('kill', leader);
  await lab.verb('restart', leader);
  await converges(async () => assert.equal((await outcome(other)).State, 'deployed'));
  await serves(other, 'a');
  assert.equal(
    await lab.swarmctl(other, 'service', 'logs', '--raw', 'shop_web-pre-start-1'),
    'migrating',
  );
  const again = await deploy(other, { Spec: shop('a') });
  assert.deepEqual([again.Revision, again.Changes], [1, []]);
  t.diagnostic((await lab.docker(other, ['stack', 'services', 'shop'])).stdout);
});

test('a changed secret rolls its service, and a failed migration is rolled back', {
  skip,
}, async (t) => {
  const host = 'manager-1';
  t.diagnostic(JSON.stringify(await deploy(host, { Spec: shop('b') })));
  assert.equal((await outcome(host)).State, 'deployed');
  await serves(host, 'ab');
  await deploy(host, { Spec: shop('c', 'exit 3'), RollbackOnFailure: true });
  const { State, Message, Services } = await outcome(host);
  assert.equal(State, 'rolled-back');
  assert.match(Message ?? '', /pre-start step 1 of 1 failed: .*exit \(3\)/);
  assert.equal(
    await lab.swarmctl(host, 'service', 'logs', '--raw', Services[0]!.FailedTask!),
    'migrating',
  );
  await serves(host, 'ab');
  const [revisions] = await call<StackRevision[]>(host, 'GET', '/stacks/shop/revisions');
  assert.deepEqual(
    revisions?.map((revision) => revision.State),
    ['deployed', 'deployed', 'failed', 'deployed'],
  );
  const events = await lab.swarmctl(
    host,
    'events',
    '--since',
    '1',
    '--until',
    '0s',
    '--filter',
    'type=stack',
  );
  assert.match(events, /state\.new=rolled-back/);
});

test('a removed stack can be deployed at once, and goes with docker stack rm', {
  skip,
}, async () => {
  const host = 'manager-2';
  await call(host, 'DELETE', '/stacks/shop');
  assert.doesNotMatch(await lab.swarmctl(host, 'network', 'ls'), /\bshop/);
  assert.doesNotMatch(await lab.swarmctl(host, 'secret', 'ls'), /\bshop/);
  await deploy(host, { Spec: shop('d') });
  assert.equal((await outcome(host)).State, 'deployed');
  await serves(host, 'abd');
  assert.equal((await lab.docker(host, ['stack', 'rm', 'shop'])).code, 0);
  await converges(async () => assert.deepEqual(await call(host, 'GET', '/stacks'), [[]]));
});
