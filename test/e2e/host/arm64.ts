// `npm run check -- arm64`: the arm64 package as the manager of a swarm, in a VM, with an amd64 worker from the lab.
// Needs root on amd64. The steps build on each other.
import assert from 'node:assert/strict';
import { after, before } from 'node:test';
import { VERSION } from '../../../common/base/version.ts';
import { busyboxTar } from '../../unit/worker/engine/rootfs.ts';
import { image, LAB_NAME, Lab, REGISTRY } from '../lab.ts';
import { backupSteps } from './backup.ts';
import { converges, Guest } from './guest.ts';

const MANAGER = '192.168.77.50';
const WORKER = 'worker-1';
const TAP = 'guest';
const SERVER = '--stop-signal KILL box busybox httpd -f -h /data';
const DOCKERFILE = 'FROM box\nRUN busybox uname -m >/data/index.html\n';
const COMPOSE = `
services:
  web:
    build: .
    command: busybox httpd -f -h /data
    init: true
    ports: ['8080:80']
    networks: [net]
    x-routes: [shop.test:80]
    deploy: {replicas: 2}
networks:
  net: {external: true}
`;

const guest = new Guest({
  architecture: 'arm64',
  tap: { netns: `${LAB_NAME}-lab-net`, name: TAP },
});
const step = guest.step.bind(guest);
let lab: Lab;

async function fromOutside(...command: string[]): Promise<string> {
  const { code, stderr, stdout } = await lab.client(...command);
  assert.equal(code, 0, stderr);
  return stdout.trim();
}

async function runningOn(service: string): Promise<string[]> {
  const nodes = await guest.run(
    `swarmctl service ps -f desired-state=running --format '{{.Node}}' ${service}`,
  );
  return nodes.split('\n');
}

before(async () => {
  lab = await Lab.up({ managers: 0, workers: 1, swarm: false });
  await fromOutside('ip', 'tuntap', 'add', TAP, 'mode', 'tap');
  await fromOutside('ip', 'link', 'set', TAP, 'master', 'br0', 'up');
  await guest.boot({
    'new.deb': `dist/package/swarm-ts_${VERSION}_arm64.deb`,
    'writer.sh': 'test/e2e/host/writer.sh',
    'box.tar': await busyboxTar({}, {}, guest.imageFile('bin/busybox')),
    'shop/Dockerfile': Buffer.from(DOCKERFILE),
    'shop/compose.yaml': Buffer.from(COMPOSE),
  });
  await guest.run(`ip address add ${MANAGER}/24 dev eth1; ip link set eth1 up`);
});

after(async () => {
  await guest.close();
  await lab?.down();
});

step('the package installs, and runs a container', async () => {
  await guest.run(`
    dpkg -i /mnt/new.deb
    echo 'insecure-registry: ["${REGISTRY}"]' >>/etc/swarm/swarmd.yaml
    systemctl restart swarmd
    swarmctl import /mnt/box.tar box`);
  assert.equal(await guest.run('swarmctl run --rm box busybox uname -m'), 'aarch64');
  console.log(
    await guest.run(
      'uname -r; for p in systemctl containerd runc buildah; do $p --version | head -1; done',
    ),
  );
});

step('an amd64 worker joins the arm64 manager', async () => {
  const token = await guest.run(`
    swarmctl init --advertise-addr ${MANAGER} --dispatcher-heartbeat 30s >/dev/null
    swarmctl network create -d overlay net >/dev/null
    swarmctl join-token -q worker`);
  await lab.swarmctl(WORKER, 'join', '--token', token, `${MANAGER}:2377`);
  await converges(async () => {
    const format = '{{.Description.Platform.Architecture}} {{.Status.State}}';
    const nodes = await guest.run(`swarmctl node inspect --format '${format}' guest ${WORKER}`);
    assert.equal(nodes, 'aarch64 ready\nx86_64 ready');
  });
});

step('a stack is built, and runs on the node that its image fits', async () => {
  await guest.run('cd /mnt/shop; swarmctl stack deploy');
  assert.deepEqual(await runningOn('shop_web'), ['guest', 'guest']);
});

step('its published port and its route answer on both nodes', async () => {
  const ca = lab.file(WORKER, 'srv/ca.pem');
  await fromOutside('sh', '-c', 'echo "$0" >"$1"', await guest.run('swarmctl cert root'), ca);
  for (const address of [MANAGER, lab.address(WORKER)]) {
    const route = ['--cacert', ca, '--resolve', `shop.test:443:${address}`, 'https://shop.test/'];
    for (const target of [[`http://${address}:8080/`], route])
      assert.equal(await fromOutside('curl', '-sSf', '-m', '60', ...target), 'aarch64');
  }
});

step('a pulled amd64 image runs on the worker, and the overlay connects both ways', async () => {
  await guest.run(
    `swarmctl service create -q --name pulled --network net --replicas 2 ${image('nginx')}`,
  );
  assert.deepEqual(await runningOn('pulled'), [WORKER, WORKER]);
  const page = await guest.run(
    'swarmctl exec $(swarmctl ps -q -f name=shop_web | head -1) busybox wget -qO- http://pulled/',
  );
  assert.match(page, /Welcome/);
  const [id = ''] = (await lab.swarmctl(WORKER, 'ps', '-q', '-f', 'name=pulled')).split('\n');
  assert.equal(await lab.swarmctl(WORKER, 'exec', id, 'wget', '-qO-', 'http://web/'), 'aarch64');
  await guest.run('swarmctl service rm pulled');
});

step('a local-only image runs where it fits', async () => {
  await guest.run(`swarmctl service create -q --name local --replicas 2 ${SERVER}`);
  assert.deepEqual(await runningOn('local'), ['guest', 'guest']);
  await guest.run('swarmctl service rm local');
});

step('an unresolved image moves to the node that fits, with its new volume', async () => {
  const flags =
    '--no-resolve-image --replicas 2 --restart-condition none --mount src=html,dst=/html';
  await guest.run(`swarmctl service create -q --name unresolved ${flags} ${image('nginx')}`);
  assert.deepEqual(await runningOn('unresolved'), [WORKER, WORKER]);
  const errors = await guest.run(`swarmctl service ps --no-trunc --format '{{.Error}}' unresolved`);
  assert.match(
    errors,
    /the image is for linux\/amd64, which this linux\/arm64 node cannot execute/,
  );
  assert.equal(await guest.run('swarmctl volume ls -q -f name=html'), '');
  await guest.run('swarmctl service rm unresolved');
});

step('an image that fits no allowed node is refused', async () => {
  const refusal = /the image is for linux\/amd64, which this linux\/arm64 node cannot execute/;
  await assert.rejects(guest.run(`swarmctl run --rm ${image('busybox')} true`), refusal);
  const flags = '--no-resolve-image --constraint node.role==manager';
  await guest.run(`swarmctl service create -d --name stuck ${flags} ${image('nginx')}`);
  await converges(async () => {
    const why = await guest.run('swarmctl why stuck || true');
    assert.match(why, /the image is for another platform/);
    assert.match(why, refusal);
  });
  await guest.run('swarmctl service rm stuck');
});

backupSteps(guest);

step('files are copied in and out, and processes are listed', async () => {
  const output = await guest.run(`
    id=$(swarmctl ps -q -f name=shop_web | head -1)
    swarmctl cp -q /mnt/shop $id:/tmp
    swarmctl cp -q $id:/tmp/shop /root/copy
    diff -r /mnt/shop /root/copy
    swarmctl top $id`);
  assert.match(output, /busybox httpd/);
});
