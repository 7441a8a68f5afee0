// @covers netdriver/proxy netdriver/ingress worker/agent/tasks

import assert from 'node:assert/strict';
import { resolve } from 'node:path';
import { after, before, describe, test } from 'node:test';
import type { Conversation } from '../conversation.ts';
import { converges, image, inUrl, Lab, lines, noLab } from '../lab.ts';
import { NODE_MOUNTS } from '../node-mounts.ts';
import type { Report } from './route-client.ts';

const MANAGER = 'manager';
const ENTRY = 'worker-1';
const OTHER = 'worker-2';
const PROXY_DIRECTORY = '/run/swarm/proxy';
/** Answers slowly enough that requests are always in flight, and exits at once on SIGTERM. */
const SERVER = `
  const server = require('http').createServer(async (request, response) => {
    const body = await require('stream/consumers').text(request).catch(String);
    setTimeout(() => response.end(process.env.VERSION + ' ' + body.length), 30);
  }).listen(8000);
  new (require('/ws').Server)({ server }).on('connection', (socket) => socket.on('error', () => {}));
  process.on('SIGTERM', () => process.exit());`;
const MOUNTS = [
  ...NODE_MOUNTS,
  `--mount=type=bind,src=${resolve('node_modules/ws')},dst=/ws,readonly`,
];

let lab: Lab;
let client: Conversation | undefined;

const swarmctl = (line: string, ...rest: string[]): Promise<string> =>
  lab.swarmctl(MANAGER, ...line.split(' '), ...rest);
const shell = (host: string, script: string): Promise<string> => lab.exec(host, 'sh', '-c', script);
/** The worker that accepts connections. */
const currentPid = (host: string): Promise<string> =>
  shell(host, `cat $(ls -v ${PROXY_DIRECTORY}/*.pid | tail -1)`);

function create(name: string, flags: string): Promise<string> {
  const line = `service create -d --name ${name} -e VERSION=1 --route ${name}.test:8000 ${flags}`;
  return swarmctl(line, ...MOUNTS, image('busybox'), '/node', '-e', SERVER);
}

async function status(host: string, name: string): Promise<string> {
  const target = ['--connect-to', `::${inUrl(lab.address(host))}:`, `https://${name}/`];
  return (await lab.client('curl', '-sk', '-m30', '-o/dev/null', '-w%{http_code}', ...target))
    .stdout;
}

async function answersEverywhere(name: string, expected: string): Promise<void> {
  for (const host of lab.hosts)
    await converges(async () => assert.equal(await status(host, name), expected));
}

/** The serial of the certificate of `name`, once `host` presents one of the internal CA. */
function serialOf(host: string, name: string): Promise<string> {
  return converges(async () => {
    const target = ['--connect-to', `::${inUrl(lab.address(host))}:`, `https://${name}/`];
    const { stdout } = await lab.client('curl', '-sk', '-w%{certs}', ...target);
    assert.ok(stdout.includes(`DNS:${name}`), stdout);
    return /Serial Number:(.*)/.exec(stdout)?.[1] ?? assert.fail(stdout);
  });
}

/** Resolves with the version that each node serves. */
async function assertNoLoss(): Promise<readonly string[]> {
  const reports = (): string[] => client?.output.split('\n').slice(0, -1) ?? [];
  const count = reports().length;
  client?.send('\n');
  const report: Report = JSON.parse(
    await converges(async () => reports()[count] ?? assert.fail('no report')),
  );
  assert.deepEqual(report.failures, []);
  return report.versions;
}

function runs(replicas: number): Promise<void> {
  return converges(async () => {
    const lists = lab.hosts.map((host) => lab.swarmctl(host, 'ps', '-q', '--filter', 'name=shop'));
    assert.equal((await Promise.all(lists)).flatMap(lines).length, replicas);
  });
}

async function hasEnabledServer(host: string, taskId: string): Promise<boolean> {
  const script = `require('net').connect(process.argv[1]).end('show servers state\\n').pipe(process.stdout)`;
  const socket = await shell(host, `ls -v ${PROXY_DIRECTORY}/*.sock | tail -1`);
  const state = await lab.exec(host, process.execPath, '-e', script, socket);
  return lines(state).some((line) => line.includes(taskId) && line.split(' ')[6] === '0');
}

async function taskOn(host: string, service: string): Promise<string> {
  const names = await lab.swarmctl(host, 'ps', '--format={{.Names}}', `--filter=name=${service}`);
  return names.split('.').at(-1) || assert.fail(`${host} has no task of ${service}`);
}

async function stopClient(): Promise<void> {
  client?.end();
  await client?.ended();
  client = undefined;
}

async function assertNoProxy(host: string): Promise<void> {
  const traces = `pgrep -r DRS haproxy; ss -tlnH 'sport = :443'; grep ' ${PROXY_DIRECTORY}' /proc/mounts; true`;
  assert.equal(await shell(host, traces), '');
}

describe('routes under keep-alive requests and WebSockets', { skip: noLab }, () => {
  before(async () => {
    lab = await Lab.up();
    await assertNoProxy(MANAGER);
    await create('shop', '--replicas 3 --update-monitor 1s');
    await create('chat', `--constraint node.hostname==${OTHER}`);
    for (const name of ['shop.test', 'chat.test']) {
      await answersEverywhere(name, '200');
      for (const host of lab.hosts) await serialOf(host, name);
    }
    const addresses = [...lab.hosts.map((host) => lab.address(host)), lab.ipv6Address(ENTRY)];
    const program = ['--import', 'tsx', resolve('test/e2e/long/route-client.ts')];
    client = lab.talkAsClient(
      process.execPath,
      ...program,
      await swarmctl('cert root'),
      ...addresses,
    );
    await assertNoLoss();
  });
  after(() => stopClient().finally(() => lab?.down()));

  test('a rolling update loses nothing, also on the connections of old workers', async () => {
    await swarmctl('service update -d --route-add first.test:8000 chat');
    await answersEverywhere('first.test', '200');
    await swarmctl('service update --env-add VERSION=2 shop');
    await runs(3);
    assert.deepEqual([...new Set(await assertNoLoss())], ['2']);
  });

  test('other routes come and go', async () => {
    for (const name of ['second.test', 'third.test']) {
      await swarmctl(`service update -d --route-add ${name}:8000 chat`);
      await answersEverywhere(name, '200');
      await swarmctl(`service update -d --route-rm ${name} chat`);
      await answersEverywhere(name, '404');
    }
    await assertNoLoss();
  });

  /** Runs `change` as a test in which no request fails and no node reloads. */
  function withoutReload(title: string, change: () => Promise<void>): void {
    test(`${title} without a reload`, async () => {
      const pids = await Promise.all(lab.hosts.map(currentPid));
      await change();
      await assertNoLoss();
      assert.deepEqual(await Promise.all(lab.hosts.map(currentPid)), pids);
    });
  }

  withoutReload('a certificate is renewed', async () => {
    const old = await serialOf(ENTRY, 'shop.test');
    await swarmctl('cert renew shop.test');
    for (const host of lab.hosts)
      await converges(async () => assert.notEqual(await serialOf(host, 'shop.test'), old));
  });

  withoutReload('daemons restart', async () => {
    await lab.verb('kill', ENTRY);
    for (const host of [ENTRY, OTHER, MANAGER]) await lab.verb('restart', host);
    await converges(async () =>
      assert.equal(await swarmctl('node ls --format {{.Status}}'), 'Ready\nReady\nReady'),
    );
  });

  withoutReload('a service scales', async () => {
    for (const replicas of [1, 3]) {
      await swarmctl(`service scale shop=${replicas}`);
      await runs(replicas);
    }
  });

  withoutReload('quorum is lost, and a daemon restarts,', async () => {
    const taskId = await taskOn(MANAGER, 'shop');
    await lab.verb('kill', MANAGER);
    await lab.verb('restart', ENTRY);
    // Like the load balancer, the proxy avoids a node that is down in gossip.
    await converges(async () => assert.equal(await hasEnabledServer(ENTRY, taskId), false));
  });

  test('that daemon follows the endpoints of its last route table', async () => {
    const taskId = await taskOn(OTHER, 'chat');
    assert.ok(await hasEnabledServer(ENTRY, taskId));
    await stopClient();
    await shell(OTHER, 'swarmctl kill $(swarmctl ps -q --filter name=chat)');
    await converges(async () => assert.equal(await hasEnabledServer(ENTRY, taskId), false));
  });

  test('an adopted HAProxy that is killed comes back without quorum, and no connection is refused', async () => {
    const serial = await serialOf(ENTRY, 'shop.test');
    await shell(ENTRY, `kill -KILL ${await currentPid(ENTRY)}`);
    assert.equal(await status(ENTRY, 'shop.test'), '200');
    assert.equal(await serialOf(ENTRY, 'shop.test'), serial);
  });

  test("HAProxy has no privileges, normal priority and none of the daemon's files", async () => {
    const pid = await currentPid(MANAGER);
    assert.match(
      await shell(MANAGER, `cat /proc/${pid}/status`),
      /Uid:(\s[1-9]\d*){4}.*CapPrm:\s0{16}/s,
    );
    assert.match(await shell(MANAGER, `ps -o ni= -p ${pid}`), /^ *0$/);
    assert.equal(await shell(MANAGER, `find /proc/${pid}/root/ -mindepth 1 ! -type s,l`), '');
    assert.doesNotMatch(await shell(MANAGER, `ls -l /proc/${pid}/fd`), /\/var\/lib/);
  });

  test('no private key is on a disk', async () => {
    const keys = lines(
      await shell(ENTRY, `sed -n '/BEGIN PRIVATE KEY/{n;p}' ${PROXY_DIRECTORY}/config/*.pem`),
    );
    assert.equal(keys.length, 4);
    // Outside a host's mount namespace, its directory shows only what is on disk.
    const disks = lab.hosts.map((host) => lab.file(host, ''));
    const found = await lab.client('grep', '-rlF', ...keys.map((key) => `-e${key}`), ...disks);
    assert.equal(found.stdout, '');
  });

  test('leaving the swarm, a shutdown and a tear-down stop HAProxy', async () => {
    await lab.swarmctl(ENTRY, 'leave');
    // Hosts share the machine's cgroups, so the default parent is not theirs.
    const ownCgroup = (host: string): string => `--cgroup-parent=/${lab.name}-lab/${host}`;
    await lab.exec(OTHER, 'swarmd', 'shutdown', ownCgroup(OTHER));
    await lab.exec(MANAGER, 'swarmd', 'tear-down', ownCgroup(MANAGER));
    for (const host of lab.hosts) await assertNoProxy(host);
  });
});
