// @covers manager/access/users swarmd/user-api swarmd/api/access swarmd/api/users
// @covers swarmctl/cluster/user swarmctl/commands/user

import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { converges, image, Lab, noLab } from '../lab.ts';

const skip = noLab;
const MANAGER = 'manager';
const STACK = `
version: "3.8"
services:
  web:
    image: ${image('busybox')}
    init: true
    command: [sh, -c, "echo started; exec sleep 3600"]
    deploy: { placement: { constraints: [node.role == worker] } }
`;
let lab: Lab;
let directory: string;

before(async () => {
  if (skip) return;
  directory = await mkdtemp(join(tmpdir(), 'swarm-users-'));
  process.env['SWARMD_FLAGS'] = '--user-api-addr :2378';
  lab = await Lab.up({ workers: 1 });
});
after(async () => {
  await lab?.down();
  if (directory) await rm(directory, { recursive: true });
});

const root = async (line: string) => (await lab.swarmctl(MANAGER, ...line.split(' '))).trim();
/** A command line with a Docker configuration of its own. A host variable would override its contexts. */
const command = (line: string) => [
  ...'env -u SWARM_HOST -u DOCKER_HOST'.split(' '),
  `DOCKER_CONFIG=${directory}`,
  ...line.split(' '),
];
const onWorker = (line: string) => lab.tryExec('worker-1', ...command(line));

async function must(line: string, host = 'worker-1'): Promise<string> {
  const { code, stdout, stderr } = await lab.tryExec(host, ...command(line));
  assert.equal(code, 0, `${line}: ${stderr}`);
  return stdout.trim();
}

test('a deployer imports its context, deploys a stack and execs on another node', {
  skip,
}, async () => {
  await root(`user create dana --role deployer --stack shop -o ${directory}/dana.tar`);
  await must(`docker context import dana ${directory}/dana.tar`);
  assert.match(
    await must('DOCKER_CONTEXT=dana swarmctl whoami'),
    /dana\nRole: +deployer\nStacks: +shop/,
  );
  await writeFile(join(directory, 'stack.yaml'), STACK);
  await must(`docker -c dana stack deploy -c ${directory}/stack.yaml shop`);
  const id = await converges(async () => {
    const found = await must('docker -c dana ps -q');
    assert.match(found, /^\w+$/);
    return found;
  });
  assert.equal(await must(`docker -c dana exec ${id} echo inside`), 'inside');
  assert.match(await must('DOCKER_CONTEXT=dana swarmctl --cluster ps'), /shop_web/);
  const other = await onWorker(`docker -c dana stack deploy -c ${directory}/stack.yaml bank`);
  assert.notEqual(other.code, 0);
});

test('a viewer reads and is refused changes', { skip }, async () => {
  await must('swarmctl user create vic --role viewer --expires 1d', MANAGER);
  assert.match(await must('docker -c swarm-vic service ls'), /shop_web/);
  for (const line of ['docker service rm shop_web', 'swarmctl user token create vic']) {
    const { code, stderr } = await onWorker(`DOCKER_CONTEXT=swarm-vic ${line}`);
    assert.notEqual(code, 0);
    assert.match(stderr, /viewer/);
  }
});

test('a token works with swarmctl and docker until it is revoked', { skip }, async () => {
  await root('user create ci --role operator --no-certificate');
  const token = await root('user token create ci');
  await writeFile(join(directory, 'ca.pem'), await root('ca'));
  const HttpHeaders = { Authorization: `Bearer ${token}` };
  await writeFile(join(directory, 'config.json'), JSON.stringify({ HttpHeaders }));
  const target = `-H tcp://${lab.address(MANAGER)}:2378 --tlscacert ${directory}/ca.pem`;
  const whoami = `SWARM_USER_TOKEN=${token} swarmctl ${target} whoami`;
  assert.match(await must(whoami), /Name: +ci\n.*Via: +token/s);
  assert.match(await must(`docker --tlsverify ${target} service ls`), /shop_web/);
  await rm(join(directory, 'config.json'));
  await root(`user token revoke ci ${await root('user token ls -q ci')}`);
  assert.match((await onWorker(whoami)).stderr, /the token is revoked/);
});

test('removal ends logs -f and exec', { skip }, async () => {
  const id = await must('docker -c dana ps -q');
  const logs = lab.talk('worker-1', ...command('docker -c dana service logs -f shop_web'));
  const exec = lab.talk('worker-1', ...command(`docker -c dana exec -i ${id} cat`));
  exec.send('ping\n');
  await Promise.all([logs.says(/started/), exec.says(/ping/)]);
  await root('user rm dana');
  await Promise.all([logs.ended(), exec.ended()]);
  await root('user create dana --role admin --no-certificate');
  assert.match((await onWorker('docker -c dana service ls')).stderr, /certificate is revoked/);
});

test('a promoted node serves users, and renew repairs a context after a rotation', {
  skip,
}, async () => {
  await root('node promote worker-1');
  await must(
    `swarmctl user renew vic --context second --endpoint ${lab.address('worker-1')}:2378`,
    MANAGER,
  );
  await converges(() => must('docker -c second node ls'));
  await root('ca --rotate -q');
  await converges(async () => {
    assert.match((await onWorker('docker -c swarm-vic node ls')).stderr, /x509/);
  });
  await must('swarmctl user renew vic', MANAGER);
  await must('docker -c swarm-vic node ls');
});
