// @covers worker/agent/container worker/agent/tasks swarmctl/stack/convert

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { converges, image, inUrl, Lab, lines, mustSucceed, noLab } from '../lab.ts';
import { Traffic } from '../traffic.ts';
import { check, IDLE, Project, QUICK_RESTART, sh } from './sidecar-project.ts';

const skip = noLab;
let lab: Lab;
const project = new Project(() => lab, 'shop');
const swarmctl = (...args: string[]) => lab.swarmctl(lab.manager, ...args);

before(async () => {
  if (!skip) lab = await Lab.up({ workers: 1 });
});
after(async () => {
  project.files.remove();
  await lab?.down();
});

/** The application listens on loopback only. Its sidecar opens the published port, and is slow to. */
function shop(VERSION: string, proxy: object = {}) {
  project.files.write('token', 'sesame');
  const serve =
    'echo proxy-log; wget -qO /www/index.html 127.0.0.1:9000 && sleep 1 && exec httpd -f -p 80 -h /www';
  return {
    secrets: { token: { file: 'token' } },
    services: {
      app: {
        ...IDLE,
        command: sh(
          'echo app-log; sleep 1; echo $$VERSION >/tmp/index.html; exec httpd -f -p 127.0.0.1:9000 -h /tmp',
        ),
        environment: { VERSION },
        healthcheck: check('wget -qO- 127.0.0.1:9000'),
        ports: ['8080:80'],
        'x-routes': [{ host: 'shop.test', port: 80, tls: 'off' }],
        extra_hosts: ['legacy:192.0.2.7'],
        deploy: {
          ...QUICK_RESTART,
          update_config: { order: 'start-first', failure_action: 'rollback', monitor: '1s' },
        },
      },
      proxy: {
        image: image('nginx'),
        init: true,
        command: sh(serve),
        network_mode: 'service:app',
        depends_on: {
          app: { condition: 'service_healthy' },
          setup: { condition: 'service_completed_successfully' },
        },
        secrets: ['token'],
        mem_limit: '64m',
        sysctls: { 'net.core.somaxconn': 777 },
        ...proxy,
      },
      setup: {
        ...IDLE,
        command: sh('ip route add 198.51.100.0/24 dev lo'),
        cap_add: ['NET_ADMIN'],
        network_mode: 'service:app',
      },
    },
  };
}

const containers = async () => lines(await swarmctl('--cluster', 'ps', '-q')).sort();
const answers = (text: string) =>
  converges(async () => assert.equal(await lab.http('manager', 8080), text));

test('a sidecar serves the ports and routes of its service, with settings of its own', {
  skip,
}, async () => {
  await project.deploy(shop('1'));
  assert.equal(await lab.http('worker-1', 8080), '1');
  const routed = await lab.client(
    'curl',
    '-gsS',
    '-H',
    'Host: shop.test',
    `http://${inUrl(lab.address('manager'))}/`,
  );
  assert.equal(routed.stdout, '1');
  const own =
    'cat /run/secrets/token; echo :$VERSION; grep -c legacy /etc/hosts; wget -qO- app; wget -qO- shop_app';
  assert.deepEqual(lines(await project.exec('proxy', own)), ['sesame:', '1', '1', '1']);
  const shared =
    'ls /run/secrets 2>/dev/null; cat /proc/sys/net/core/somaxconn; ip route | grep -c 198.51';
  assert.deepEqual(lines(await project.exec('app', shared)), ['777', '1']);
  const limit = 'cd /sys/fs/cgroup; cat memory.max 2>/dev/null || cat memory/memory.limit_in_bytes';
  assert.equal(await project.exec('proxy', limit), `${64 * 2 ** 20}`);
});

test('ps and logs find a sidecar by its name, and a second deploy changes nothing', {
  skip,
}, async () => {
  const ids = await containers();
  assert.deepEqual(await project.running('Name'), ['shop_app.1', 'shop_app.1.proxy']);
  assert.match(await project.stack('logs', 'proxy'), /^shop_app\.1\.\w+\.proxy@\S+ +\| proxy-log$/);
  assert.equal(await project.stack('logs', '--raw', 'app'), 'app-log');
  await project.deploy(shop('1'), '--service', 'app');
  assert.deepEqual(await containers(), ids);
});

test('scaling with docker, an update, a rollback and a drain lose no request', {
  skip,
}, async (t) => {
  const traffic = new Traffic(lab, { hosts: lab.hosts, port: 8080 });
  t.after(() => traffic.stop());
  const scale = ['service', 'update', '--detach', '--replicas', '2', 'shop_app'];
  mustSucceed(await lab.docker('manager', scale), scale);
  await converges(async () => assert.equal((await project.running('ID', 'proxy')).length, 2));
  await project.deploy(shop('2'));
  await answers('2');
  await swarmctl('stack', 'rollback', 'shop');
  await answers('1');
  await swarmctl('node', 'drain', 'worker-1');
  await converges(async () =>
    assert.deepEqual(await project.running('Node', 'proxy'), ['manager', 'manager']),
  );
  await swarmctl('service', 'scale', '--detach', 'shop_app=1');
  await converges(async () => assert.equal((await containers()).length, 2));
  assert.deepEqual((await traffic.stop()).failed, []);
});

test('a new daemon adopts both containers, and a crash of either replaces both', {
  skip,
}, async () => {
  let ids = await containers();
  await lab.verb('restart', 'manager');
  await converges(async () => assert.equal(await project.exec('proxy', 'wget -qO- shop_app'), '1'));
  assert.deepEqual(await containers(), ids);
  for (const victim of ['nginx', 'busybox']) {
    const rows = lines(await swarmctl('ps', '--format', '{{.ID}} {{.Image}}'));
    await swarmctl('kill', rows.find((row) => row.includes(victim))?.split(' ')[0] ?? '');
    await converges(async () => assert.ok((await containers()).every((id) => !ids.includes(id))));
    await answers('1');
    ids = await containers();
  }
});

test('a broken sidecar fails the deploy with its logs, and the old task keeps serving', {
  skip,
}, async () => {
  const { code, stderr } = await project.tryDeploy(
    shop('3', { command: sh('echo bad-config; exit 7') }),
  );
  assert.equal(code, 1);
  assert.match(stderr, /exited with code 7 \(sidecar proxy\).*bad-config/s);
  assert.equal(await lab.http('manager', 8080), '1');
  assert.match((await lab.trySwarmctl('manager', 'why', 'shop_app')).stdout, /sidecar proxy/);
});

test('sidecars follow global mode, end with a job, and leave nothing behind', {
  skip,
}, async () => {
  await swarmctl('node', 'update', '--availability', 'active', 'worker-1');
  const services = {
    agent: { ...IDLE, deploy: { mode: 'global' } },
    exporter: { ...IDLE, network_mode: 'service:agent' },
    job: {
      ...IDLE,
      command: sh('until wget -qO- 127.0.0.1; do sleep 0.1; done'),
      deploy: { mode: 'replicated-job' },
    },
    tunnel: { image: image('nginx'), network_mode: 'service:job' },
  };
  await project.deploy({ services }, '--prune');
  assert.deepEqual((await project.running('Node', 'exporter')).sort(), lab.hosts);
  await converges(async () => assert.equal((await containers()).length, 4));
  await swarmctl('stack', 'rm', 'shop');
  await converges(async () => assert.equal(await swarmctl('--cluster', 'ps', '-aq'), ''));
});
