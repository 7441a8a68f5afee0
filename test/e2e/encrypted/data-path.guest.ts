import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { before, test } from 'node:test';
import { Capture } from '../../unit/netdriver/overlay/capture.ts';
import { converges, LAB_NAME, Lab } from '../lab.ts';
import { markerTarget } from '../marker.ts';

const MARKER = 'everybody-knows';
const SITE = 'site.example';
const HOSTS = ['manager', 'worker-1'];
/** From a range for documentation, which the daemon takes for public. */
const publicOf = (host: string) => `203.0.113.${HOSTS.indexOf(host) + 1}`;
let lab: Lab;

async function makeSwarm(...flags: string[]): Promise<void> {
  const addresses = (host: string) => ['--advertise-addr', publicOf(host)];
  const heartbeat = ['--dispatcher-heartbeat', '20s'];
  await lab.swarmctl('manager', 'init', ...addresses('manager'), ...heartbeat, ...flags);
  const token = await lab.swarmctl('manager', 'join-token', '-q', 'worker');
  const join = ['--token', token, ...addresses('worker-1'), `${publicOf('manager')}:2377`];
  await lab.trySwarmctl('worker-1', 'join', ...join);
  await converges(async () => {
    const states = await lab.swarmctl('manager', 'node', 'ls', '--format', '{{.Status}}');
    assert.equal(states, 'Ready\nReady');
  });
  await lab.swarmctl('manager', 'network', 'create', '-d', 'overlay', 'app');
  const create = ['service', 'create', '--detach', '--no-resolve-image', '--name', 'web'];
  const where = ['--constraint', 'node.role==worker', '--network', 'app'];
  const route = ['--hostname', MARKER, '--route', `${SITE}:80,tls=internal`];
  await lab.swarmctl('manager', ...create, ...where, ...route, 'web');
  await converges(request);
}

/** By HTTPS to the manager, which passes it to the worker. */
async function request(): Promise<void> {
  const resolve = ['--resolve', `${SITE}:443:${lab.address('manager')}`];
  const url = `https://${SITE}/hostname?${MARKER}`;
  const { stdout, stderr } = await lab.client('curl', '-sSk', '-m', '60', ...resolve, url);
  assert.equal(stdout, MARKER, stderr);
}

async function isReadable(): Promise<boolean> {
  const capture = new Capture(`/run/netns/${LAB_NAME}-lab-net`);
  await request();
  return capture.end().some((frame) => frame.includes(MARKER));
}

before(async () => {
  const image = `mkdir -p /tmp/image/bin && cd /tmp/image && cp /bin/busybox bin && tar -cf /tmp/image.tar .`;
  execFileSync('sh', ['-c', image]);
  lab = await Lab.up({ workers: 1, registry: false, swarm: false });
  for (const host of HOSTS) {
    await lab.exec(host, 'ip', 'addr', 'add', `${publicOf(host)}/24`, 'dev', 'eth0');
  }
  const start = `CMD ["busybox", "httpd", "-f", "-p", "80", "-h", "/etc"]`;
  await lab.docker('worker-1', ['import', '--change', start, '/tmp/image.tar', 'web']);
});

test('a swarm that is created encrypted shows nothing of a routed request', async () => {
  await makeSwarm('--data-path-encryption', 'wireguard');
  assert.equal(await isReadable(), false);
});

test('it switches to plaintext and back under requests, and fails none', async () => {
  let isSwitching = true;
  const traffic = (async () => {
    while (isSwitching) await request();
  })();
  const switches = (async () => {
    await lab.swarmctl('manager', 'swarm', 'update', '--data-path-encryption', 'none');
    assert.equal(await isReadable(), true);
    assert.match((await lab.trySwarmctl('manager', 'info')).stderr, /public addresses unencrypted/);
    await lab.swarmctl('manager', 'swarm', 'update', '--data-path-encryption', 'wireguard');
    assert.equal(await isReadable(), false);
  })().finally(() => {
    isSwitching = false;
  });
  await Promise.all([traffic, switches]);
  assert.match(await lab.swarmctl('manager', 'network', 'doctor'), /encrypted with 1 other node/);
});

test("a packet with a member's source address enters no overlay", async () => {
  const target = await markerTarget(lab, 'worker-1', 'app');
  await converges(async () => assert.match(target.listener.output, /listening/));
  await target.send('manager', 'plain', publicOf('worker-1'), publicOf('manager'));
  await request();
  // The same packet is heard once plaintext is accepted again.
  await lab.swarmctl('manager', 'swarm', 'update', '--data-path-encryption', 'none');
  await target.send('manager', 'control', publicOf('worker-1'), publicOf('manager'));
  await converges(async () => assert.match(target.listener.output, /control/));
  assert.doesNotMatch(target.listener.output, /plain/);
});
