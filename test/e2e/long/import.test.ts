// @covers swarmctl/cluster/migrate

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { pushDebianImage } from '../debian-image.ts';
import { DOCKER_SWARM, DockerSource } from '../docker-source.ts';
import { converges, image, type Lab, lines, noLab, QUICK } from '../lab.ts';

/** One stack moves in from Docker 26.1 over ssh, and back. Each test continues where the last ended. */
const skip = noLab;
const PASSWORD = 'canary-password';
const DATA = '/var/lib/postgresql/data';
const CLIENT = `n=0
while :; do
  n=$((n + 1))
  psql "$DB" -qc "INSERT INTO events VALUES ($n)" 2>/dev/null && echo $n
  sleep 0.1
done`;
const PSQL = ['psql', '-U', 'shop', '-Atc'];
const ROWS = 'SELECT id FROM events ORDER BY id';
const SHOP = ['--stack', 'shop', '--yes'];
const project = new ProjectDirectory();
let lab: Lab;
let old: DockerSource;

const swarmctl = (...args: string[]) => lab.swarmctl(lab.manager, ...args);
const inDb = (...command: string[]) => swarmctl('--cluster', 'exec', 'shop_db.1', ...command);
const acknowledged = async () => lines(await old.docker('logs', 'client'));

async function moreRows(): Promise<void> {
  const { length } = await acknowledged();
  await converges(async () => assert.ok((await acknowledged()).length > length + 3));
}

before(async () => {
  if (skip) return;
  old = await DockerSource.up(DOCKER_SWARM, 1);
  lab = old.lab;
  const postgres = await pushDebianImage(lab, 'postgres');
  project.write('password', PASSWORD);
  project.write('index.html', 'the shop');
  // dnsrr and host ports, because Docker's VIPs need a kernel with IPVS.
  const db = {
    image: postgres,
    environment: { POSTGRES_USER: 'shop', POSTGRES_PASSWORD_FILE: '/run/secrets/password' },
    secrets: ['password'],
    volumes: [`data:${DATA}`],
    ports: [{ target: 5432, published: 5432, mode: 'host' }],
    stop_grace_period: '60s',
    healthcheck: {
      test: ['CMD', 'pg_isready', '-h', '127.0.0.1', '-U', 'shop'],
      interval: '2s',
      start_period: '120s',
    },
    deploy: { endpoint_mode: 'dnsrr', placement: { constraints: ['node.labels.disk==ssd'] } },
  };
  const labels = {
    'traefik.http.routers.web.rule': 'Host(`shop.test`)',
    'traefik.http.services.web.loadbalancer.server.port': '80',
  };
  const web = {
    image: image('nginx'),
    configs: [{ source: 'page', target: '/www/index.html' }],
    networks: ['default', 'fixed'],
    deploy: { endpoint_mode: 'dnsrr', labels },
  };
  project.compose({
    version: '3.9',
    services: { db, web },
    networks: { fixed: { ipam: { config: [{ subnet: '10.0.9.0/24' }] } } },
    volumes: { data: {} },
    secrets: { password: { file: './password' } },
    configs: { page: { file: './index.html' } },
  });
  await old.docker('node', 'update', '--label-add', 'disk=ssd', 'old-worker');
  await old.docker('volume', 'create', 'shop_data');
  await old.docker('stack', 'deploy', '-c', project.file, 'shop');
  const dsn = `DB=host=${lab.address('old-worker')} user=shop password=${PASSWORD} connect_timeout=5`;
  await old.docker(
    'run',
    '-d',
    '--name',
    'client',
    '--network',
    'host',
    '-e',
    dsn,
    postgres,
    'sh',
    '-c',
    CLIENT,
  );
  await old.runs('shop_db', 'shop_web');
  await old.exec('shop_db', ...PSQL, 'CREATE TABLE events (id integer PRIMARY KEY)');
  await moreRows();
});
after(async () => {
  project.remove();
  await old?.down();
});

test('the plan comes first, and changes nothing', { skip }, async () => {
  assert.match(await old.docker('version', '--format', '{{.Server.Version}}'), /^26\.1\./);
  const plan = await old.migrate(0, '--dry-run');
  assert.doesNotMatch(plan, /copy image|Warning/);
  assert.match(plan, /copy volume old-worker\/shop_data to worker-1\/shop_data/);
  assert.match(plan, /volume old-manager\/shop_data: shop_db uses the one on old-worker/);
  const formerName = old.onLaptop('swarmctl', 'import', '--from', 'ssh://old-manager', '--dry-run');
  const { stdout } = await lab.client(...formerName);
  assert.match(stdout, /copy volume old-worker\/shop_data to worker-1\/shop_data/);
  assert.match(await old.migrate(1, '--stop-source'), /use --yes/);
  assert.equal(await swarmctl('secret', 'ls', '-q'), '');
  assert.equal(await swarmctl('--cluster', 'volume', 'ls', '-q'), '');
});

test('without --stop-source it only rehearses', { skip }, async () => {
  await old.exec('shop_db', 'touch', `${DATA}/deleted-later`);
  const output = await old.migrate(1, ...SHOP);
  assert.match(output, /stack shop: rehearsed/);
  assert.ok(!output.includes(PASSWORD));
  assert.equal(await swarmctl('service', 'ls', '-q'), '');
  assert.match(output, /Copying volume worker-1\/shop_data\n +[\d.]+MB/);
  assert.equal(await swarmctl('--cluster', 'volume', 'ls', '-q'), '');
  await old.exec('shop_db', 'rm', `${DATA}/deleted-later`);
  await moreRows();
});

test('the cutover carries every acknowledged row, the secret and the config', {
  skip,
}, async () => {
  assert.doesNotMatch(await old.migrate(0, ...SHOP, '--stop-source'), /WARNING/);
  const stored = new Set(lines(await inDb(...PSQL, ROWS)));
  assert.deepEqual(
    (await acknowledged()).filter((id) => !stored.has(id)),
    [],
  );
  await old.docker('rm', '-f', 'client');
  assert.doesNotMatch(await inDb('ls', DATA), /deleted-later/);
  assert.equal(await inDb('cat', '/run/secrets/password'), PASSWORD);
  assert.equal(await inDb('wget', '-qO-', 'http://web/'), 'the shop');
  assert.equal(await old.onWorker('ps', '-aqf', 'label=swarmctl.import.helper'), '');
  assert.doesNotMatch(await old.onWorker('images'), /helper/);
});

test('the original Compose file and a repeat keep what was written since', { skip }, async () => {
  await inDb(...PSQL, 'INSERT INTO events VALUES (-1)');
  const rows = await inDb(...PSQL, ROWS);
  assert.match(await swarmctl('stack', 'deploy', '-f', project.file, 'shop'), /has no changes/);
  const output = await old.migrate(0, ...SHOP, '--stop-source');
  assert.equal(await inDb(...PSQL, ROWS), rows);
  assert.equal(await swarmctl('secret', 'ls', '--format', '{{.Name}}'), 'shop_password');

  const [, routes] = /x-routes: (\[.*\])/.exec(output) ?? assert.fail(output);
  project.replace('compose.yaml', '"web":{', `"web":{"x-routes": ${routes},`);
  await swarmctl('stack', 'deploy', '-f', project.file, 'shop');
  const address = `shop.test:443:${lab.address(lab.manager)}`;
  const page = () =>
    lab.client('curl', '-ksS', '--noproxy', '*', '--resolve', address, 'https://shop.test/');
  await converges(async () => assert.equal((await page()).stdout, 'the shop'));
});

test('the way back carries the new rows', { skip }, async () => {
  const rows = await inDb(...PSQL, ROWS);
  await old.migrate(0, ...SHOP, '--back');
  assert.equal(await old.exec('shop_db', ...PSQL, ROWS), rows);
  assert.equal(await swarmctl('--cluster', 'volume', 'ls', '-q'), '');
});

test('a reservation that fits no node blocks before anything stops', { skip }, async () => {
  // Lab hosts are all of one size, so a service takes up the new node's CPUs.
  const format = ['--format', '{{.Description.Resources.NanoCPUs}}'];
  const cpus = Number(await swarmctl('node', 'inspect', ...format, 'worker-1')) / 1e9;
  const holder = ['--name=holder', '--constraint=node.role==worker', `--reserve-cpu=${cpus}`];
  await swarmctl('service', 'create', ...QUICK, ...holder, image('nginx'));
  await old.docker('service', 'update', '--reserve-cpu', '0.5', 'shop_db');
  const containers = await old.onWorker('ps', '-q');
  for (const flag of ['--dry-run', '--no-start', '--stop-source'])
    assert.match(await old.migrate(1, ...SHOP, flag), /BLOCKED: shop_db would not start here/);
  assert.equal(await old.onWorker('ps', '-q'), containers);
  await swarmctl('service', 'rm', 'holder');
  await converges(() => old.migrate(0, ...SHOP, '--dry-run'));
  await old.docker('stack', 'rm', 'shop');
});

test('the cutover brings a release that the source got after the rehearsal', { skip }, async () => {
  for (const [RELEASE, ...flags] of [['1'], ['2', '--stop-source']]) {
    const web = {
      image: image('nginx'),
      environment: { RELEASE },
      deploy: { endpoint_mode: 'dnsrr' },
    };
    project.compose({ version: '3.9', services: { web } });
    await old.docker('stack', 'deploy', '--detach=false', '-c', project.file, 'site');
    await old.migrate(0, '--stack', 'site', '--yes', ...flags);
    assert.equal(
      await swarmctl('--cluster', 'exec', 'site_web.1', 'sh', '-c', 'echo $RELEASE'),
      RELEASE,
    );
  }
  assert.match(
    await swarmctl('stack', 'deploy', '--dry-run', '-f', project.file, 'site'),
    /has no changes/,
  );
});

test('stacks share a network and a secret, and one crashes until its server is up', {
  skip,
}, async () => {
  const deploy = { endpoint_mode: 'dnsrr', restart_policy: { delay: '1s' } };
  const common = { image: image('busybox'), secrets: ['key'], stop_signal: 'KILL', deploy };
  const idle = { ...common, command: 'sleep 9999' };
  project.compose({ version: '3.9', services: { idle }, secrets: { key: { file: './password' } } });
  await old.docker('stack', 'deploy', '-c', project.file, 'base');
  const server = {
    ...common,
    command: 'httpd -f -h /run/secrets',
    volumes: ['scratch:/scratch'],
    healthcheck: { test: 'test -e /scratch/ready', interval: '1s', start_period: '5m' },
  };
  project.compose({
    version: '3.9',
    services: {
      server,
      client: { ...common, command: "sh -c 'timeout 2 wget -qO- server/key && sleep 9999'" },
    },
    networks: { default: { external: true, name: 'base_default' } },
    secrets: { key: { external: true, name: 'base_key' } },
    volumes: { scratch: { driver_opts: { type: 'tmpfs', device: 'tmpfs' } } },
  });
  await old.docker('stack', 'deploy', '-c', project.file, 'app');
  await converges(async () =>
    assert.match(await old.docker('service', 'ps', 'app_server'), /Starting/),
  );

  const exec = (...words: string[]) => swarmctl('--cluster', 'exec', ...words);
  const release = converges(async () => {
    assert.match(await swarmctl('stack', 'history', 'app'), /failed/);
    await exec(
      await swarmctl('--cluster', 'ps', '-qf', 'name=app_server'),
      'touch',
      '/scratch/ready',
    );
  });
  const [output] = await Promise.all([old.migrate(0, '--stack', 'app', '--yes'), release]);
  assert.match(output, /Unreachable until imported too: base_idle/);
  assert.match(await swarmctl('stack', 'ls'), /^app .*deployed/m);
  await old.migrate(0, '--stack', 'base', '--yes');
  assert.equal(await exec('base_idle.1', 'wget', '-qO-', 'app_server/key'), PASSWORD);
});
