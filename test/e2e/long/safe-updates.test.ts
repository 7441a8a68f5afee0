// @covers manager/workloads/orchestrator manager/workloads/services worker/runtime/image
// @covers swarmctl/service

import assert from 'node:assert/strict';
import { after, before, type TestContext, test } from 'node:test';
import { type CommandResult, converges, image, Lab, lines, noLab } from '../lab.ts';
import { Traffic } from '../traffic.ts';

const skip = noLab;
const [MANAGER, WORKER] = ['manager', 'worker-1'];
const WHOAMI = image('whoami');
/** The manager, which resolves tags, then never has the image. */
const ON_WORKER = '--constraint node.role==worker';
let lab: Lab;

const swarmctl = (line: string) => lab.swarmctl(MANAGER, ...line.split(' '));
const attempt = (line: string) => lab.trySwarmctl(MANAGER, ...line.split(' '));
const docker = (line: string) => lab.docker(MANAGER, line.split(' '));
const containers = async (name: string) =>
  lines(await lab.swarmctl(WORKER, 'ps', '-q', '--filter', `name=${name}`));

function deploy(reference: string, ...flags: string[]): Promise<CommandResult> {
  const web = {
    image: reference,
    ports: ['8082:80'],
    deploy: { placement: { constraints: ['node.role==worker'] } },
  };
  const file = JSON.stringify({ services: { web } });
  return lab.tryExecWith(file, MANAGER, 'swarmctl', 'stack', 'deploy', '-c', '-', ...flags, 'app');
}

async function fails(command: Promise<CommandResult>, cause: RegExp): Promise<void> {
  const { code, stdout, stderr } = await command;
  assert.match(stdout + stderr, cause);
  assert.notEqual(code, 0);
}

/** Fails the test if the service loses a request or its container. */
async function undisturbed(t: TestContext, name = 'one', port = 8081): Promise<void> {
  await converges(() => lab.http(MANAGER, port));
  const running = await containers(name);
  const traffic = new Traffic(lab, { hosts: [MANAGER], port });
  t.after(async () => {
    assert.deepEqual((await traffic.stop()).failed, []);
    assert.deepEqual(await containers(name), running);
  });
}

async function registryPid(): Promise<number> {
  const { stdout } = await lab.client('ss', '-Hltnp', 'sport = :5000');
  const [, pid] = /"docker-registry",pid=(\d+)/.exec(stdout) ?? assert.fail(stdout);
  return Number(pid);
}

before(async () => {
  if (skip) return;
  lab = await Lab.up({ managers: 1, workers: 1 });
  await swarmctl(`service create --name one -p 8081:80 --restart-delay 1s ${ON_WORKER} ${WHOAMI}`);
});
after(() => lab?.down());

test('a mistyped tag is refused, or fails the update', { skip }, async (t) => {
  await undisturbed(t);
  const typo = `service update --image ${WHOAMI}:typo one`;
  await fails(attempt(typo), /does not exist in its registry/);
  await fails(docker(typo), /update paused.*typo not found/);
  await swarmctl('service rollback -d one');
  const unchecked = `${typo} --no-resolve-image --update-failure-action`;
  await fails(attempt(`${unchecked} rollback`), /rolled back[\s\S]*typo not found/);
  await fails(attempt(`${unchecked} continue`), /kept 1 old task.*typo not found/);
  await swarmctl('service rollback -d one');
});

test('a spec that cannot start is rejected before the stop', { skip }, async (t) => {
  await undisturbed(t);
  for (const [flags, cause] of Object.entries({
    '--user typo': /paused.*user typo/,
    '--entrypoint typo': /paused.*executable file not found/,
    '--mount-add type=bind,src=/typo,dst=/data': /paused.*bind source path does not exist/,
    '--mount-add src=data,dst=/data,volume-subpath=typo': /paused.*no such subpath/,
    '--device-add /dev/typo': /paused.*custom device/,
  })) {
    await fails(attempt(`service update ${flags} one`), cause);
    await swarmctl('service rollback -d one');
  }
});

test('the kept task survives a crash, and a good update replaces it', { skip }, async () => {
  await fails(attempt('service update --user typo one'), /paused/);
  await lab.swarmctl(WORKER, 'kill', ...(await containers('one')));
  await converges(() => lab.http(MANAGER, 8081));
  await swarmctl('service update --user 0 --mount-add src=data,dst=/data one');
});

test('a stack outlives a mistyped tag', { skip }, async (t) => {
  assert.equal((await deploy(WHOAMI)).code, 0);
  await undisturbed(t, 'app_web', 8082);
  await fails(deploy(`${WHOAMI}:typo`), /does not exist in its registry/);
  await fails(deploy(`${WHOAMI}:typo`, '--resolve-image', 'never'), /typo not found/);
});

test('a tag that only a worker has is accepted', { skip }, async () => {
  await lab.swarmctl(WORKER, 'pull', image('busybox'));
  await lab.swarmctl(WORKER, 'tag', image('busybox'), image('busybox:mine'));
  await swarmctl(
    `service create --mode replicated-job --constraint node.role==manager ${image('busybox:mine')} true`,
  );
});

for (const [state, signal] of [
  ['hangs', 'SIGSTOP'],
  ['is down', 'SIGKILL'],
] as const) {
  test(`the digest stays while the registry ${state}`, { skip }, async (t) => {
    await undisturbed(t);
    process.kill(await registryPid(), signal);
    const update = `service update --image ${WHOAMI} one`;
    const { code, stderr } = await attempt(update);
    assert.match(stderr, /so its digest stays/);
    assert.equal(code, 0);
    assert.equal((await docker(update)).code, 0);
  });
}

test('without the registry, a new service runs an image that a node has', { skip }, async () => {
  await swarmctl('stack rm app');
  await swarmctl('service rm one');
  await converges(async () => assert.deepEqual(await containers('one'), []));
  await swarmctl(`service create --name two -p 8083:80 --constraint node.role==manager ${WHOAMI}`);
  await converges(() => lab.http(MANAGER, 8083));
  await swarmctl(`service create -d --no-resolve-image -p 8084:80 ${ON_WORKER} ${WHOAMI}`);
  await converges(() => lab.http(MANAGER, 8084));
});
