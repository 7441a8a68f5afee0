import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { converges, image, Lab, lines, noLab, QUICK } from './lab.ts';

/** The cluster API, used as in the tutorials of classic Swarm. */
const skip = noLab;
const ALPINE = image('alpine');
let lab: Lab;

before(async () => {
  if (!skip) lab = await Lab.up();
});
after(async () => {
  await lab?.down();
});

const cluster = (...args: string[]) => lab.swarmctl('manager', '--cluster', ...args);
const tryCluster = (...args: string[]) => lab.trySwarmctl('manager', '--cluster', ...args);

async function reaches(container: string, target: string): Promise<void> {
  await converges(async () => {
    const ping = ['exec', container, 'ping', '-c', '1', '-W', '2', target];
    const { code, stdout, stderr } = await tryCluster(...ping);
    assert.equal(code, 0, stdout + stderr);
  });
}

test('containers placed on two nodes reach each other by name', { skip }, async () => {
  await cluster('network', 'create', '--driver', 'overlay', 'my-net');
  const run = ['run', '-dit', '--network', 'my-net'];
  await cluster(...run, '--name', 'db', '-e', 'constraint:node==worker-1', ALPINE);
  const near = ['-e', 'affinity:container!=db', '-e', 'constraint:node!=manager'];
  await cluster(...run, '--name', 'app', '--network-alias', 'front', ...near, ALPINE);
  const names = lines(await cluster('ps', '--format', '{{.Names}}')).sort();
  assert.deepEqual(names, ['worker-1/db', 'worker-2/app']);
  await reaches('app', 'db');
  await reaches('worker-1/db', 'front');
  await cluster('network', 'disconnect', 'my-net', 'db');
  assert.notEqual((await tryCluster('exec', 'app', 'ping', '-c', '1', '-W', '1', 'db')).code, 0);
  await cluster('network', 'connect', 'my-net', 'db');
  await reaches('app', 'db');
  const networks = lines(await cluster('network', 'ls', '--format', '{{.Name}}'));
  assert.ok(networks.includes('my-net') && networks.includes('worker-2/bridge'), networks.join());
  assert.match(
    await cluster('info'),
    /worker-1: 192\.168\.77\.12\n(.*\n)*?.*Containers: 1 \(1 Running/,
  );
});

test('stats and prune name things as the lists do', { skip }, async () => {
  const socket = ['--unix-socket', '/run/swarm/cluster.sock'];
  const sample = await lab.exec(
    'manager',
    'curl',
    '-sS',
    ...socket,
    'http://d/containers/db/stats?stream=0',
  );
  assert.equal(JSON.parse(sample).name, '/worker-1/db');
  for (const name of ['unused', 'worker-2/spare']) await cluster('network', 'create', name);
  const pruned = lines(await cluster('network', 'prune', '--force'));
  assert.deepEqual(pruned.slice(1).sort(), ['unused', 'worker-2/spare']);
});

test('where no node fits, each says why, and nothing is left', { skip }, async () => {
  const create = ['create', '--name', 'nowhere', '-e', 'constraint:storage==ssd', ALPINE];
  const { code, stderr } = await tryCluster(...create);
  assert.notEqual(code, 0);
  assert.match(stderr, /no node fits\. manager, worker-1, worker-2: constraint storage==ssd/);
  assert.equal(lines(await cluster('ps', '-aq')).length, 2);
});

test('a service has an image that was made on one node, and is on a manager too', {
  skip,
}, async () => {
  const archive = 'tar -C $(dirname $(command -v busybox)) -c busybox';
  await lab.exec('worker-2', 'sh', '-c', `${archive} | swarmctl import - homemade`);
  await cluster('node', 'update', '--availability', 'pause', 'worker-1');
  const create = ['service', 'create', '--name', 'own', '--constraint', 'node.role==worker'];
  await cluster(...create, ...QUICK, 'homemade', '/busybox', 'sleep', '9999');
  await cluster('node', 'update', '--availability', 'active', 'worker-1');
  await converges(async () => {
    const images = await cluster('images', '--format', '{{.Services}} {{.Nodes}}');
    assert.match(images, /^own manager,worker-2$/m);
  });
});

test('files and input go to a container on another node, and come back', { skip }, async () => {
  const size = 64 << 20;
  await lab.exec('manager', 'sh', '-c', `head -c ${size} /dev/urandom >/run/big`);
  await cluster('cp', '/run/big', 'db:/big');
  await cluster('cp', 'db:/big', '/run/back');
  await lab.exec('manager', 'cmp', '/run/big', '/run/back');
  const typed = 'swarmctl --cluster exec -i db sh -c "cat; echo done"';
  const output = await lab.exec('manager', 'sh', '-c', `echo typed | ${typed}`);
  assert.deepEqual(lines(output), ['typed', 'done']);
});

test("a container's image is copied from the node that has it", { skip }, async () => {
  const pack = 'tar -C $(dirname $(command -v busybox)) -c busybox -C /run kept';
  // After a rebuild on another node, the tag resolves to the newest image.
  for (const maker of ['worker-1', 'manager']) {
    const make = `hostname >/run/kept; ${pack} | swarmctl import - kept:v1`;
    await lab.exec(maker, 'sh', '-c', make);
    const run = ['run', '--rm', '-e', 'constraint:node==worker-2', 'kept:v1'];
    assert.equal(await cluster(...run, '/busybox', 'cat', '/kept'), maker);
  }
});

test('attach, and leave by the detach keys: the container goes on', { skip }, async () => {
  const command = 'swarmctl --cluster attach app';
  const attach = lab.talk('manager', 'script', '-qec', command, '/dev/null');
  await converges(async () => {
    attach.send('\n');
    assert.match(attach.output, /# /);
  });
  attach.send("printf 'typed-%s\\n' here\n");
  await attach.says(/typed-here/);
  attach.send('\x10\x11'); // ctrl-p ctrl-q
  assert.equal(await attach.ended(), 0);
  assert.equal(await cluster('inspect', '-f', '{{.State.Running}}', 'app'), 'true');
});

test('tasks of services are reached by their slot, and marked when their node is off', {
  skip,
}, async () => {
  const loop = 'while :; do echo beat; sleep 1; done';
  const create = ['service', 'create', '--name', 'web', '--constraint', 'node.hostname==worker-2'];
  await cluster(...create, ...QUICK, ALPINE, 'sh', '-c', loop);
  const logs = lab.talk('manager', 'swarmctl', '--cluster', 'logs', '-f', 'web.1');
  await logs.says(/beat\n.*beat/s);
  assert.match(await cluster('exec', 'web.1', 'hostname'), /^[0-9a-f]{12}$/);
  await converges(async () => {
    const rows = lines(await lab.swarmctl('manager', 'top', '--view', 'tasks', '--sort', 'name'));
    assert.match(rows.at(-1) ?? '', /^web\.1 +worker-2 +\d+\.\d% +[1-9][\d.]*[KM]iB /);
  });
  await lab.verb('poweroff', 'worker-2');
  await converges(async () => {
    const rows = lines(await cluster('ps', '--format', '{{.Names}} {{.Status}}'));
    assert.match(rows.find((row) => row.startsWith('worker-2/web.1.')) ?? '', /Host Down$/);
    assert.ok(
      rows.some((row) => row.startsWith('worker-1/db Up')),
      rows.join('\n'),
    );
  });
  await logs.ended();
});

test('the image outlives its node, and so does the service', { skip }, async () => {
  await converges(async () => {
    const tasks = await cluster('service', 'ps', '--format', '{{.Node}} {{.CurrentState}}', 'own');
    assert.match(tasks, /^worker-1 Running/);
  });
});

test('a node with image exchange disabled refuses copies, with the reason', { skip }, async () => {
  const unpushed = image('unpushed');
  await lab.exec('manager', 'sh', '-c', `tar -C /etc -c passwd | swarmctl import - ${unpushed}`);
  process.env['SWARMD_FLAGS'] = '--image-exchange false';
  await lab.verb('restart', 'worker-1');
  const there = ['--constraint', 'node.hostname==worker-1'];
  await cluster('service', 'create', '--detach', '--name', 'far', ...there, unpushed, 'true');
  await converges(async () => {
    const tasks = await cluster('service', 'ps', '--no-trunc', 'far');
    assert.match(tasks, /does not fetch images from other nodes because image-exchange is false/);
  });
});
