// @covers manager/stacks/rollout swarmctl/stack/deploy

import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { converges, image, Lab, lines, noLab } from '../lab.ts';

const skip = noLab;
const project = new ProjectDirectory();
const IDLE = { image: image('busybox'), command: ['sleep', '1d'], init: true };
/** Counts its runs, and holds the deploy until the test opens the gate. */
const MIGRATION = 'echo $$VERSION >>/shared/runs; until [ -e /shared/gate ]; do sleep 0.2; done';
const PID_FILE = '/run/deploy.pid';
let lab: Lab;

const stack = (...args: string[]) => lab.swarmctl(lab.manager, 'stack', ...args);
const runs = () => lines(project.read('shared/runs'));
const openGate = () => project.write('shared/gate', '');
const runningTasks = async (name: string) =>
  lines(await stack('ps', '-q', '-f', 'desired-state=running', name)).sort();

/** Writes a version of the stack `app`, with the gate closed, and returns its file. */
function gatedVersion(VERSION: string): string {
  rmSync(`${project.path}/shared/gate`, { force: true });
  const api = {
    ...IDLE,
    environment: { VERSION },
    volumes: [`${project.path}/shared:/shared`],
    depends_on: ['db'],
    pre_start: [{ command: ['sh', '-c', MIGRATION] }],
  };
  const front = { ...IDLE, environment: { VERSION }, depends_on: ['api'] };
  project.write(
    `${VERSION}.yaml`,
    JSON.stringify({ name: 'app', services: { db: IDLE, api, front } }),
  );
  return `${project.path}/${VERSION}.yaml`;
}

function startDeploy(host: string, file: string, ...flags: string[]) {
  const script = `echo $$ >${PID_FILE}; exec swarmctl stack deploy "$@"`;
  return lab.talk(host, 'sh', '-c', script, 'sh', '-f', file, ...flags);
}

async function exitCode(client: ReturnType<Lab['talk']>): Promise<number> {
  return converges(() => client.ended());
}

async function docker(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await lab.docker(lab.manager, ['stack', ...args]);
  assert.equal(code, 0, stderr);
  return stdout;
}

async function frontVersion(): Promise<string> {
  const format = '{{index .Spec.TaskTemplate.ContainerSpec.Env 0}}';
  return lab.swarmctl(lab.manager, 'service', 'inspect', '--format', format, 'app_front');
}

before(async () => {
  if (skip) return;
  lab = await Lab.up({ managers: 3, workers: 0 });
  project.write('shared/runs', '');
});
after(async () => {
  project.remove();
  await lab?.down();
});

test('a deploy outlives its client and the leader, and migrates once', { skip }, async () => {
  const leader = await lab.leader(lab.manager);
  const follower = lab.hosts.find((host) => host !== leader) as string;
  const client = startDeploy(follower, gatedVersion('1'));
  await converges(async () => assert.deepEqual(runs(), ['1']));
  await lab.exec(follower, 'sh', '-c', `kill -9 $(cat ${PID_FILE})`);
  await exitCode(client);
  await lab.verb('kill', leader);
  openGate();
  await converges(async () => assert.notEqual(await lab.leader(follower), leader));
  await lab.verb('restart', leader);
  await converges(async () =>
    assert.equal(await stack('ls', '--format', '{{.State}}'), 'deployed'),
  );
  assert.equal(await frontVersion(), 'VERSION=1');
  assert.deepEqual(runs(), ['1']);
});

test('clients follow a deploy through the death of the leader', { skip }, async () => {
  await lab.reach(...lab.hosts);
  const leader = await lab.leader(lab.manager);
  const follower = lab.hosts.find((host) => host !== leader) as string;
  const file = gatedVersion('2');
  const first = startDeploy(leader, file);
  await converges(async () => assert.deepEqual(runs(), ['1', '2']));
  // The same file again joins the deploy that is under way.
  const second = startDeploy(follower, file);
  await second.says(/api +pre-start/);
  await lab.verb('kill', leader);
  await converges(async () => assert.notEqual(await lab.leader(follower), leader));
  await lab.verb('restart', leader);
  openGate();
  for (const client of [first, second]) assert.equal(await exitCode(client), 0, client.output);
  assert.equal(await frontVersion(), 'VERSION=2');
  assert.deepEqual(runs(), ['1', '2']);
});

test('of two deploys at once, one wins and the other is told', { skip }, async (t) => {
  await lab.reach(...lab.hosts);
  const clients = ['3', '4'].map((version, i) => ({
    version,
    client: startDeploy(lab.hosts[i] as string, gatedVersion(version)),
  }));
  await converges(async () => assert.equal(runs().length, 3));
  const [winner, loser] = runs()[2] === '3' ? clients : clients.toReversed();
  assert.ok(winner && loser, 'there are two');
  assert.equal(await exitCode(loser.client), 1);
  t.diagnostic(loser.client.output);
  assert.match(loser.client.output, /revision 3/);
  openGate();
  assert.equal(await exitCode(winner.client), 0, winner.client.output);
  assert.equal(await frontVersion(), `VERSION=${winner.version}`);
  assert.equal(runs().length, 3);
});

test('--force supersedes a deploy, whose client is told', { skip }, async () => {
  const first = startDeploy(lab.manager, gatedVersion('5'));
  await converges(async () => assert.equal(runs().at(-1), '5'));
  const second = startDeploy(lab.manager, gatedVersion('6'), '--force');
  assert.equal(await exitCode(first), 1);
  assert.match(first.output, /revision 4 of stack app was superseded by revision 5/);
  openGate();
  assert.equal(await exitCode(second), 0, second.output);
  assert.equal(await frontVersion(), 'VERSION=6');
});

test('--service deploys one service, and --prune removes what the file lacks', {
  skip,
}, async () => {
  const before = runs();
  await stack('deploy', '-f', gatedVersion('7'), '--service', 'front');
  assert.equal(await frontVersion(), 'VERSION=7');
  assert.deepEqual(runs(), before);
  const names = async () => lines(await stack('services', 'app', '--format', '{{.Name}}'));
  assert.ok((await names()).includes('app_api'), 'the others stay');
  project.compose({ name: 'app', services: { db: IDLE, cache: IDLE } });
  await stack('deploy', '-f', project.file, '--prune');
  assert.deepEqual(await names(), ['app_cache', 'app_db']);
});

test("Docker's CLI lists and removes our stack", { skip }, async () => {
  assert.equal(await docker('ls', '--format', '{{.Name}} {{.Services}}'), 'app 2');
  const services = await docker('services', 'app', '--format', '{{.Name}} {{.Replicas}}');
  assert.deepEqual(lines(services), ['app_cache 1/1', 'app_db 1/1']);
  assert.match(await docker('ps', 'app'), /app_db\.1 .* Running/);
  await docker('rm', 'app');
  await converges(async () => assert.equal(await stack('ls', '-q'), ''));
});

test('a stack of docker stack deploy is adopted without restarting a task', { skip }, async (t) => {
  project.write('word.txt', 'secret');
  const web = {
    ...IDLE,
    environment: { B: '2', A: '1' },
    ports: ['8000:80'],
    networks: ['front', 'default'],
    secrets: ['word'],
    configs: [{ source: 'word', target: '/etc/word' }],
    healthcheck: { test: 'true', interval: '1s' },
    deploy: { replicas: 2, labels: { team: 'a' }, resources: { limits: { memory: '64M' } } },
  };
  const db = { ...IDLE, volumes: ['data:/data'], restart: 'always' };
  const word = { word: { file: 'word.txt' } };
  const resources = {
    networks: { front: {} },
    volumes: { data: {} },
    secrets: word,
    configs: word,
  };
  project.compose({ version: '3.8', services: { web, db }, ...resources });
  await docker('deploy', '-c', project.file, 'old');
  await converges(async () => {
    assert.equal(await stack('services', 'old', '--format', '{{.Replicas}}'), '1/1\n2/2');
  });
  assert.equal(await stack('ls', '--format', '{{.Name}} {{.State}}'), 'old unmanaged');
  const tasks = await runningTasks('old');
  t.diagnostic(await stack('deploy', '-c', project.file, '--detach=false', 'old'));
  assert.equal(await stack('ls', '--format', '{{.Name}} {{.State}}'), 'old deployed');
  assert.deepEqual(await runningTasks('old'), tasks);
});
