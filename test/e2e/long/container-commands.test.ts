// @covers worker/agent/container worker/agent/tasks worker/agent/logs worker/engine/container

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { API_SOCKET_DIR } from '../../../common/workloads/options/api-socket.ts';
import { converges, inUrl, Lab, lines, mustSucceed, noLab } from '../lab.ts';
import { check, IDLE, Project, QUICK_RESTART, sh } from './sidecar-project.ts';

const skip = noLab;
const WORKER = 'worker-1';
let lab: Lab;
const project = new Project(() => lab, 'shop');
const swarmctl = (...args: string[]) => lab.swarmctl(lab.manager, ...args);
const onWorker = (...args: string[]) => lab.swarmctl(WORKER, ...args);
const docker = async (...args: string[]) => mustSucceed(await lab.docker(WORKER, args), args);
const why = async (key: string) =>
  (await lab.trySwarmctl(lab.manager, 'why', `shop_${key}`)).stdout;
const tasks = async () => lines(await project.stack('ps', '-q')).sort();
const placement = { constraints: [`node.hostname==${WORKER}`] };

/** Serves the number of its runs. It exits with 0 on SIGTERM, once /hold is gone. */
const COUNTER = sh(`trap 'touch /stopping; while [ -e /hold ]; do sleep 0.1; done; exit 0' TERM
  rm -f /stopping; echo >>/runs; wc -l </runs >/tmp/index.html; echo run $$(wc -l </runs)
  httpd -f -p 9000 -h /tmp & wait`);
const counter = (deploy: object) => ({
  ...IDLE,
  command: COUNTER,
  stop_grace_period: '5m',
  deploy: { placement, ...deploy },
});
const services = {
  web: {
    ...counter({}),
    restart: 'no',
    healthcheck: check('wget -qO- 127.0.0.1:9000'),
    ports: ['8080:80'],
    'x-routes': [{ host: 'shop.test', port: 80, tls: 'off' }],
    secrets: ['token'],
    post_start: [{ command: sh('cat /run/secrets/token >>/hooks') }],
    pre_stop: [{ command: sh('echo -n , >>/hooks') }],
  },
  proxy: {
    ...IDLE,
    command: sh('wget -qO /tmp/index.html 127.0.0.1:9000 && exec httpd -f -p 80 -h /tmp'),
    network_mode: 'service:web',
    depends_on: { web: { condition: 'service_healthy' } },
  },
  db: { ...counter(QUICK_RESTART), volumes: ['data:/data'] },
  limited: counter({ restart_policy: { condition: 'on-failure', max_attempts: 1 } }),
  panel: {
    ...IDLE,
    labels: { 'swarm.container.api-socket': 'admin' },
    deploy: { placement: { constraints: ['node.role==manager'] } },
  },
};

before(async () => {
  if (skip) return;
  lab = await Lab.up({ workers: 1 });
  project.files.write('token', 'sesame');
  await project.deploy({ services, secrets: { token: { file: 'token' } }, volumes: { data: {} } });
});
after(async () => {
  project.files.remove();
  await lab?.down();
});

/** The only running main container of a service. */
async function containerOf(key: string, host = WORKER): Promise<string> {
  const names = lines(await lab.swarmctl(host, 'ps', '--format={{.Names}}'));
  const own = names.filter((name) => new RegExp(`^shop_${key}\\.1\\.\\w+$`).test(name));
  assert.equal(own.length, 1, names.join());
  return own[0] as string;
}

/** From another node, by the service's name. */
const answers = (key: string, runs: number) =>
  converges(async () =>
    assert.equal(await project.exec('panel', `timeout 5 wget -qO- ${key}:9000`), `${runs}`),
  );

/** Resolves when the restart has signalled the container, which does not exit until `release`. */
async function heldRestart(name: string) {
  await docker('exec', name, 'touch', '/hold');
  const request = lab.docker(WORKER, ['restart', name]);
  await converges(() => docker('exec', name, 'ls', '/stopping'));
  return { request };
}
/** The container's exit may kill the exec. */
const release = (name: string) => lab.docker(WORKER, ['exec', name, 'rm', '/hold']);

test('a restart keeps the task, with its sidecar, hooks, secret, port, route and log', {
  skip,
}, async (t) => {
  const [before, web] = [await tasks(), await containerOf('web')];
  const logs = lab.talk(lab.manager, 'swarmctl', 'service', 'logs', '-f', '--raw', 'shop_web');
  t.after(() => logs.signal('SIGTERM'));
  await logs.says(/run 1/);
  await docker('restart', web);
  await swarmctl('--cluster', 'restart', `${web}.proxy`);
  await converges(async () => {
    assert.equal(await lab.http(lab.manager, 8080), '3');
    const url = `http://${inUrl(lab.address(lab.manager))}/`;
    assert.equal((await lab.client('curl', '-gsS', '-H', 'Host: shop.test', url)).stdout, '3');
    assert.match(await why('web'), /\bhealthy/);
  });
  assert.equal(await docker('exec', web, 'cat', '/hooks'), 'sesame,sesame,sesame');
  await logs.says(/^run 1\nrun 2\nrun 3\n$/);
  assert.deepEqual(await tasks(), before);
  assert.equal(
    await swarmctl(
      'inspect',
      '--type=task',
      '-f',
      '{{.Status.ContainerStatus.PID}}',
      web.split('.')[2] ?? '',
    ),
    await docker('inspect', '-f', '{{.State.Pid}}', web),
  );
});

test('restarts need no manager and no restart attempt, and may overlap or meet a pause', {
  skip,
}, async () => {
  const [before, db, limited] = [
    await tasks(),
    await containerOf('db'),
    await containerOf('limited'),
  ];
  await docker('pause', db);
  await converges(async () => assert.match(await why('db'), /but paused[\s\S]*unpause/));
  await lab.verb('kill', lab.manager);
  await docker('restart', db);
  await Promise.all([1, 2, 3].map(() => docker('restart', limited)));
  await lab.verb('restart', lab.manager);
  await answers('db', 2);
  await converges(async () => {
    assert.ok(Number(await project.exec('panel', 'timeout 5 wget -qO- limited:9000')) > 1);
    assert.match(await why('db'), /\bhealthy/);
  });
  assert.deepEqual(await tasks(), before);
});

test('a task restarts itself through its API socket', { skip }, async () => {
  const panel = await containerOf('panel', lab.manager);
  const pid = () => swarmctl('inspect', '-f', '{{.State.Pid}}', panel);
  for (let round = 0; round < 2; round++) {
    const old = await pid();
    const socket = `unix:///proc/${old}/root${API_SOCKET_DIR}/docker.sock`;
    // The socket closes with the container, so no response arrives.
    await lab.tryExec(lab.manager, 'docker', '-H', socket, 'restart', panel);
    await converges(async () => assert.ok(![old, '0'].includes(await pid())));
  }
  assert.equal(await containerOf('panel', lab.manager), panel);
});

test('the next daemon finishes a restart', { skip }, async () => {
  const db = await containerOf('db');
  const { request } = await heldRestart(db);
  await converges(async () => assert.match(await why('db'), /has restarted the container/));
  await lab.verb('kill', WORKER);
  await request;
  await lab.verb('restart', WORKER);
  await release(db);
  await answers('db', 3);
  assert.equal(await containerOf('db'), db);
});

test("nothing starts a finished task's container, and the refusal's remedy works", {
  skip,
}, async () => {
  const old = await containerOf('limited');
  await docker('update', '--restart=always', old);
  await docker('rename', old, 'renamed');
  await docker('stop', 'renamed');
  for (const command of ['start', 'restart'])
    await assert.rejects(
      docker(command, 'renamed'),
      /task has ended.*"swarmctl stack restart -p shop shop_limited"/,
    );
  await converges(async () => assert.match(await why('limited'), /stopped its container/));
  await project.stack('restart', 'shop_limited');
  await answers('limited', 1);
  assert.equal(await docker('inspect', '-f', '{{.State.Status}}', 'renamed'), 'exited');
});

test('a task names the container that it waits for', { skip }, async () => {
  const old = await containerOf('db');
  await docker('exec', old, 'touch', '/hold');
  await swarmctl('service', 'rm', 'shop_db');
  const flags = ['--detach', '--init', '--name=shop_next', '--mount=src=shop_data,dst=/data'];
  await swarmctl('service', 'create', ...flags, IDLE.image, ...IDLE.command);
  const wait = new RegExp(`container \\w{12} \\(${old}\\), which writes to volume shop_data`);
  await converges(async () => assert.match((await why('next')).replaceAll(/\s+/g, ' '), wait));
  assert.match((await lab.trySwarmctl(lab.manager, 'service', 'ps', 'shop_next')).stderr, wait);
  assert.match(
    (await lab.docker(lab.manager, ['service', 'ps', '--no-trunc', 'shop_next'])).stdout,
    wait,
  );
  await onWorker('kill', old);
  await converges(() => containerOf('next'));
});

test('a reboot ends a restarting task', { skip }, async () => {
  const old = await containerOf('limited');
  const { request } = await heldRestart(old);
  await lab.verb('poweroff', WORKER);
  await request;
  await lab.verb('restart', WORKER);
  await converges(async () => assert.notEqual(await containerOf('limited'), old));
  assert.equal(await docker('inspect', '-f', '{{.State.Status}}', old), 'exited');
});

test('cp into a finished container does not write to a volume that has moved', {
  skip,
}, async () => {
  const old = await converges(() => containerOf('next'));
  await swarmctl('volume', 'move', 'shop_data', `--to=${lab.manager}`);
  await assert.rejects(
    docker('cp', `${project.files.path}/token`, `${old}:/data`),
    /it was moved|being moved/,
  );
});
