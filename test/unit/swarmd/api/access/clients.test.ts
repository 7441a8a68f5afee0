import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { tempDir } from '../../../../support/cleanup.ts';
import { run } from '../../../swarmctl/run.ts';
import { CANARY, serviceSpec, user, world } from './world.ts';

const STACK = `
services:
  api:
    image: alpine
    volumes: ['data:/data']
    secrets: [key]
volumes: {data: {}}
secrets: {key: {file: ./compose.yaml}}
`;

test('the Docker CLI operates on redacted specs, and deploys a stack', async (t) => {
  const { actAs, manager, root, sockets } = await world(t);
  const docker = (line: string) =>
    promisify(execFile)('docker', ['-H', `unix://${sockets.cluster}`, ...line.split(' ')]);
  const Ulimits = ['nproc', 'nofile'].map((Name) => ({ Name, Soft: 9, Hard: 9 }));
  const Mounts = ['/z', '/y'].map((Source) => ({ Type: 'bind', Source, Target: Source }));
  await root('/services/create', {
    ...serviceSpec('a', 'app', { Ulimits, Mounts }, { Networks: [{ Target: 'a_net' }] }),
    EndpointSpec: { Ports: [90, 80].map((TargetPort) => ({ TargetPort, PreferLocal: true })) },
  });
  const stored = async () => (await manager.call('GET', '/services/a_app')).json.Spec;

  actAs(user('operator'));
  await docker('service scale -d a_app=3');
  await docker('service update -d --force a_app');
  assert.equal((await stored()).TaskTemplate.ForceUpdate, 1);
  await docker('service rollback -d a_app');
  const { Mode, TaskTemplate } = await stored();
  assert.deepEqual(
    [Mode.Replicated.Replicas, TaskTemplate.ForceUpdate, TaskTemplate.ContainerSpec.Env],
    [3, 0, [`KEY=${CANARY}`]],
  );
  await assert.rejects(docker(`service update -d --env-add KEY=${CANARY} a_app`), /Env\.KEY/);

  actAs(user('deployer'));
  const file = join(await tempDir(t), 'compose.yaml');
  await writeFile(file, STACK);
  assert.match((await docker(`stack deploy -d -c ${file} a`)).stdout, /Creating service a_api/);
  assert.match((await docker(`stack deploy -d -c ${file} a`)).stdout, /Updating service a_api/);
  await assert.rejects(docker(`stack deploy -d -c ${file} b`), /permission denied/);
});

test('swarmctl restarts as an operator, and deploys a stack as a deployer', async (t) => {
  const { actAs, manager, sockets } = await world(t);
  const swarmctl = async (line: string) => {
    const { code, stderr } = await run(undefined, [
      '-H',
      `unix://${sockets.node}`,
      ...line.split(' '),
    ]);
    assert.equal(code, 0, stderr);
  };
  actAs(user('operator'));
  await swarmctl('service update -d --force a_web');
  await swarmctl('service scale -d a_web=2');
  const { TaskTemplate } = (await manager.call('GET', '/services/a_web')).json.Spec;
  assert.deepEqual(
    [TaskTemplate.ForceUpdate, TaskTemplate.ContainerSpec.Env],
    [1, [`KEY=${CANARY}`]],
  );

  actAs(user('deployer'));
  const file = join(await tempDir(t), 'compose.yaml');
  await writeFile(file, STACK);
  await swarmctl(`stack deploy -d -c ${file} a`);
  assert.equal((await manager.call('GET', '/stacks/a')).json.Revision, 1);
});
