// @covers netdriver/resolver netdriver/sandbox worker/agent/container/readiness

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { converges, IS_IPV6, inUrl, Lab, lines, noLab } from '../lab.ts';
import { check, IDLE, Project, QUICK_RESTART, sh } from './sidecar-project.ts';

const skip = noLab;
let lab: Lab;
const [shop, site] = [new Project(() => lab, 'shop'), new Project(() => lab, 'site')];
const swarmctl = (...args: string[]) => lab.swarmctl(lab.manager, ...args);
const why = async (name: string) =>
  (await lab.trySwarmctl(lab.manager, 'why', name)).stdout.replace(/\s+/g, ' ');
const serve = (address: string) =>
  `hostname >/tmp/index.html; httpd -p ${address} -h /tmp; exec sleep 1d`;

before(async () => {
  if (!skip) lab = await Lab.up({ workers: 0 });
});
after(async () => {
  for (const { files } of [shop, site]) files.remove();
  await lab?.down();
});

function selfChecking(order: string, replicas = 1) {
  const api = {
    ...IDLE,
    command: sh(`nslookup -type=a api. >/tmp/first; ${serve('80')}`),
    networks: { default: { aliases: ['named'] } },
    environment: { order },
    healthcheck: check(
      ['api', 'shop_api', 'named', 'api.shop_default']
        .map((name) => `wget -qO- http://${name}/`)
        .join(' && '),
    ),
    deploy: { ...QUICK_RESTART, replicas, update_config: { order, monitor: '1s' } },
  };
  return { services: { api } };
}

test('a health check that calls its own service passes, also after a crash and in updates', {
  skip,
}, async () => {
  await shop.deploy(selfChecking('stop-first'));
  await shop.exec('api', 'grep -w $(hostname -i) /tmp/first');
  const crashed = await shop.exec('api', 'hostname');
  await swarmctl('kill', crashed);
  await converges(async () => {
    assert.notEqual(await shop.exec('api', 'wget -qO- api'), crashed);
    assert.equal((await shop.running('ID')).length, 1);
  });
  await shop.deploy(selfChecking('start-first'));
  await shop.deploy(selfChecking('stop-first'));
});

test('with two replicas it is a warning and a named cause, and scaling back heals the waiting task', {
  skip,
}, async () => {
  const { stdout, stderr } = await shop.tryDeploy(selfChecking('stop-first', 2), '--dry-run');
  assert.match(stdout + stderr, /health check of shop_api calls its own service/);
  const containers = async () => lines(await swarmctl('ps', '-q'));
  for (const replicas of [0, 2]) {
    await swarmctl('service', 'scale', '--detach', `shop_api=${replicas}`);
    await converges(async () => assert.equal((await containers()).length, replicas));
  }
  const waiting = await containers();
  await assert.rejects(swarmctl('exec', waiting[0]!, 'timeout', '2', 'wget', '-qO-', 'api'));
  await converges(async () => assert.match(await why('shop_api'), /calls its own service/));
  await swarmctl('service', 'scale', 'shop_api=1');
  assert.ok(waiting.includes(await shop.exec('api', 'wget -qO- api')));
});

test('an unready task finds itself while the daemon is down, and after its restart', {
  skip,
}, async () => {
  const health = ['--health-cmd', 'false', '--health-start-period', '1h'];
  const flags = ['--name', 'slow', '--network', 'shop_default', '--endpoint-mode', 'dnsrr'];
  await swarmctl('service', 'create', '-d', ...flags, ...health, IDLE.image, 'sleep', '1d');
  const [id = '', ip = ''] = await converges(async () =>
    lines(
      await swarmctl(
        'exec',
        await swarmctl('ps', '-q', '-f', 'name=slow'),
        ...sh('hostname; hostname -i'),
      ),
    ),
  );
  const findsItself = async () => {
    const answer = await lab.inNamespace(
      lab.manager,
      id,
      'busybox',
      'nslookup',
      '-type=a',
      'slow.',
      '127.0.0.11',
    );
    assert.ok(answer.endsWith(ip), answer);
  };
  await findsItself();
  await lab.verb('kill', lab.manager);
  await converges(findsItself).finally(() => lab.verb('restart', lab.manager));
  await findsItself();
  await converges(() => swarmctl('service', 'rm', 'slow'));
});

function hostnameBound(networks: object) {
  const web = {
    ...IDLE,
    command: sh(`httpd -p 127.0.0.1:9000; ${serve('$$(hostname -i | cut -d" " -f1):3000')}`),
    networks,
    ports: ['8080:3000'],
    'x-routes': [{ host: 'site.test', port: 3000, tls: 'off' }],
  };
  return { networks: { back: {} }, services: { web, peer: IDLE } };
}

test('a server that binds its hostname serves peers, its route and its port', {
  skip,
}, async () => {
  await site.deploy(hostnameBound({ default: {} }));
  const name = await site.exec(
    'web',
    'ip address show eth0 | grep -qw "$(hostname -i)" && hostname',
  );
  assert.equal(await site.exec('peer', 'wget -qO- http://web:3000/'), name);
  const url = `http://${inUrl(lab.address(lab.manager))}/`;
  assert.equal((await lab.client('curl', '-gsS', '-H', 'Host: site.test', url)).stdout, name);
  if (!IS_IPV6) assert.equal(await lab.http(lab.manager, 8080), name);
  assert.doesNotMatch(await why('site_web'), /not reachable/);
});

test('`priority` chooses its network, and the other one is a finding until it listens there', {
  skip,
}, async () => {
  await site.deploy(hostnameBound({ back: {}, default: { priority: 1 } }));
  assert.ok(await site.exec('peer', 'wget -qO- http://web:3000/'));
  await converges(async () =>
    assert.match(await why('site_web'), /not reachable on 3000\/tcp from network site_back/),
  );
  await site.exec('web', 'httpd -p $(tail -1 /etc/hosts | cut -f1):3000');
  await converges(async () => assert.doesNotMatch(await why('site_web'), /not reachable/));
});
