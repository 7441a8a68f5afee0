// @covers netdriver/ingress netdriver/overlay netdriver/sandbox

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { converges, image, inUrl, Lab, lines, noLab } from '../lab.ts';

const MANAGER = 'manager';
const WORKER = 'worker-1';
/** Answers with its port, and dies at once on SIGTERM. The slow request outlasts a load balancer's drain. */
const SERVER = `
  printf '#!/bin/sh\\ntouch /started; until [ -e /release ]; do sleep 0.2; done; sleep 5; printf "Content-Type: text/plain\\\\n\\\\nfinished"' >/www/cgi-bin/slow
  chmod +x /www/cgi-bin/slow
  echo published >/tmp/index.html; httpd -p 90 -h /tmp
  echo "port $PORT" >/www/index.html; sleep 1; exec httpd -f -p $PORT -h /www`;
let lab: Lab;

const swarmctl = (line: string, ...rest: string[]): Promise<string> =>
  lab.swarmctl(MANAGER, ...line.split(' '), ...rest);
const on = (host: string): string => `--constraint node.hostname==${host}`;
const urlOf = (host: string, path = '/'): string => `http://${inUrl(lab.address(host))}${path}`;

async function create(name: string, flags: string): Promise<void> {
  const line = `service create -d --init --name ${name} -e PORT=8000 --route ${name}.test:8000,tls=off,timeout=5m ${flags}`;
  await swarmctl(line, image('busybox'), 'sh', '-c', SERVER);
  await answers(name, /^port 8000$/);
}

/** The body, or curl's error. */
async function get(name: string, host: string, path = '/'): Promise<string> {
  const { stdout, stderr } = await lab.client(
    'curl',
    '-gsSf',
    '-H',
    `Host: ${name}.test`,
    urlOf(host, path),
  );
  return stderr || stdout;
}

async function answers(name: string, expected: RegExp): Promise<void> {
  for (const host of lab.hosts)
    await converges(async () => assert.match(await get(name, host), expected));
}

async function withoutFailedRequest(name: string, change: () => Promise<unknown>): Promise<void> {
  let isDone = false;
  const probe = async (host: string): Promise<void> => {
    while (!isDone) assert.match(await get(name, host), /^port \d+$/);
  };
  const changed = change().finally(() => {
    isDone = true;
  });
  await Promise.all([changed, ...lab.hosts.map(probe)]);
}

const containerOf = (name: string, host: string): Promise<string> =>
  lab.swarmctl(host, 'ps', '-q', '--filter', `name=${name}`);

describe('the path from entry nodes to tasks', { skip: noLab }, () => {
  before(async () => {
    lab = await Lab.up({ workers: 1 });
    await swarmctl('network create -d overlay --internal back');
    await Promise.all([
      create('shop', `--network back --endpoint-mode dnsrr --stop-grace-period 5m ${on(WORKER)}`),
      create('other', '--mode global --cap-add NET_ADMIN -p 8000:90'),
    ]);
  });
  after(() => lab?.down());

  test('a dnsrr service on an internal network is served by a node without that network', async () => {
    const overlay = `1-${(await lab.networkId(MANAGER, 'back')).slice(0, 10)}`;
    assert.equal(await get('shop', MANAGER), 'port 8000');
    assert.ok((await lab.namespaces(WORKER)).includes(overlay));
    assert.ok(!(await lab.namespaces(MANAGER)).includes(overlay));
  });

  test('a published port with the number of a routed port keeps its own target', async () => {
    assert.equal(await converges(() => lab.http(MANAGER, 8000)), 'published');
    assert.equal(await get('other', MANAGER), 'port 8000');
  });

  test("tasks and hosts call a route through any node's address", async () => {
    const task = await converges(async () => (await containerOf('other', WORKER)) || assert.fail());
    for (const url of lab.hosts.map((host) => urlOf(host))) {
      const request = ['--header', 'Host: shop.test', url];
      assert.equal(await lab.exec(WORKER, 'curl', '-gsS', ...request), 'port 8000');
      assert.equal(
        await lab.swarmctl(WORKER, 'exec', task, 'wget', '-qO-', ...request),
        'port 8000',
      );
    }
  });

  test("a task without rules of its own does not reach another's routed port", async () => {
    const format = '{{.NetworkSettings.Networks.ingress.IPAddress}}';
    const address = await lab.swarmctl(
      WORKER,
      'inspect',
      '-f',
      format,
      await containerOf('shop', WORKER),
    );
    const curl = ['curl', '-sS', `http://${address}:8000/`];
    for (const host of lab.hosts) {
      const task = await converges(async () => (await containerOf('other', host)) || assert.fail());
      await lab.inNamespace(host, task, 'nft', 'flush', 'ruleset');
      assert.equal(await lab.inNamespace(host, 'ingress_sbox', ...curl), 'port 8000');
      await assert.rejects(
        lab.inNamespace(host, task, ...curl, '--connect-timeout', '2'),
        /exit code 28/,
      );
    }
    await swarmctl('service rm other');
  });

  test('the ingress network cannot be removed while a route uses it', async () => {
    const { stderr } = await lab.tryExecWith(
      'y\n',
      MANAGER,
      'swarmctl',
      'network',
      'rm',
      'ingress',
    );
    assert.match(stderr, /ingress network cannot be removed/);
  });

  test('a single replica changes its port, and rolls back, without a failed request', async () => {
    const update = 'service update --env-add PORT=9000 --route-add shop.test:9000,tls=off shop';
    await withoutFailedRequest('shop', () => swarmctl(update));
    await answers('shop', /^port 9000$/);
    await withoutFailedRequest('shop', () => swarmctl('service rollback shop'));
    await answers('shop', /^port 8000$/);
  });

  test('a stopping task finishes its request, also after a daemon restart', async () => {
    await converges(async () => assert.equal(lines(await containerOf('shop', WORKER)).length, 1));
    await lab.verb('restart', WORKER);
    await answers('shop', /^port 8000$/);
    const task = await containerOf('shop', WORKER);
    const slow = get('shop', MANAGER, '/cgi-bin/slow');
    await converges(() => lab.swarmctl(WORKER, 'exec', task, 'ls', '/started'));
    const pid = await lab.swarmctl(WORKER, 'inspect', '-f', '{{.State.Pid}}', task);
    await swarmctl('service scale -d shop=0');
    await answers('shop', /503/);
    await lab.exec(WORKER, 'touch', `/proc/${pid}/root/release`);
    assert.equal(await slow, 'finished');
    await converges(async () => assert.equal(await containerOf('shop', WORKER), ''));
  });

  test('a node drain fails no request, and the drained node stays an entry node', async () => {
    await create('blog', '--replicas 1');
    const home = (await containerOf('blog', WORKER)) ? WORKER : MANAGER;
    await withoutFailedRequest('blog', async () => {
      await swarmctl(`node update --availability drain ${home}`);
      await converges(async () => assert.equal(await containerOf('blog', home), ''));
    });
    assert.equal(await get('blog', home), 'port 8000');
  });

  test('routes work on a recreated ingress network', async () => {
    await swarmctl('service rm shop blog');
    await converges(async () => {
      const { code, stderr } = await lab.tryExecWith(
        'y\n',
        MANAGER,
        'swarmctl',
        'network',
        'rm',
        'ingress',
      );
      assert.equal(code, 0, stderr);
    });
    await swarmctl('network create -d overlay --ingress ingress');
    await create('wiki', '--replicas 1');
  });
});
