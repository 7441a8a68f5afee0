// @covers manager/stacks/data manager/data/records

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { converges, image, Lab, noLab } from '../lab.ts';
import { Project, sh } from './sidecar-project.ts';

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

/** Leaves a mark if another container has the image volume open. */
const WRITER = sh(
  'mkdir /state/lock || echo second-writer >>/state/file; trap "sleep 1; rmdir /state/lock; exit" TERM; sleep 1d & wait',
);

/** `db` has a named, an anonymous and an image volume. `vpn` has an image volume at the same path. */
function shop(db: object, vpn: object = {}) {
  project.files.write('image/Dockerfile', `FROM ${image('busybox')}\nVOLUME /state\n`);
  const built = { build: 'image', init: true, command: WRITER };
  return {
    volumes: { data: {} },
    services: {
      vpn: { ...built, ...vpn },
      db: { ...built, volumes: ['data:/data', '/cache'], ...db },
    },
  };
}

const on = (host: string) => ({
  deploy: { placement: { constraints: [`node.hostname==${host}`] } },
});
const SIDECAR = { network_mode: 'service:vpn' };

async function assertData(host: string): Promise<void> {
  assert.equal(
    await project.exec('db', 'cat /data/file /cache/file /state/file'),
    'data\ncache\nstate',
  );
  assert.equal(await project.exec('vpn', 'cat /state/file'), 'vpn');
  assert.deepEqual(await project.running('Node', 'db'), [host]);
}

test('a service becomes a sidecar with all of its data, once that is on one node', {
  skip,
}, async () => {
  await project.deploy(shop(on('worker-1'), on('manager')));
  await project.exec('db', 'for name in data cache state; do echo $name >>/$name/file; done');
  await project.exec('vpn', 'echo vpn >>/state/file');
  await project.deploy(shop({}));
  const { stderr } = await project.tryDeploy(shop(SIDECAR));
  const [, remedy = ''] = /run "swarmctl (volume move [^"]+)"/.exec(stderr) ?? assert.fail(stderr);
  await swarmctl(...remedy.split(' '));
  await project.deploy(shop(SIDECAR));
  assert.equal(await swarmctl('service', 'ls', '--format', '{{.Name}}'), 'shop_vpn');
  await assertData(/--to (\S+)/.exec(remedy)?.[1] ?? '');
  if (!remedy.endsWith('worker-1'))
    await swarmctl('volume', 'move', 'manager/shop_data', '--to', 'worker-1');
  await converges(() => assertData('worker-1'));
});

test("a task waits for the node that has its sidecar's data", { skip }, async () => {
  const [id] = await project.running('ID', 'db');
  await lab.verb('kill', 'worker-1');
  await converges(async () =>
    assert.match(await project.stack('ps', '--no-trunc', 'db'), /Pending.*volume/),
  );
  await lab.verb('restart', 'worker-1');
  await converges(async () => assert.notEqual((await project.running('ID', 'db'))[0] ?? id, id));
  await assertData('worker-1');
});

test('a move takes the volumes of all containers along, after the pre-stop hook', {
  skip,
}, async () => {
  await project.deploy(
    shop({ ...SIDECAR, pre_stop: [{ command: sh('echo flushed >>/data/hook') }] }),
  );
  await swarmctl('volume', 'move', 'worker-1/shop_data', '--to', 'manager');
  await converges(() => assertData('manager'));
  assert.equal(await project.exec('db', 'cat /data/hook'), 'flushed');
});

test('a standby copy runs the snapshot hook in the sidecar that has the volume', {
  skip,
}, async () => {
  await swarmctl(
    'volume',
    'update',
    '--standby',
    '1h',
    '--snapshot-before',
    'touch /data/snapshot',
    'shop_data',
  );
  await converges(() => project.exec('db', 'test -e /data/snapshot'));
});

test('a sidecar becomes a service with its data, and only a stack rollback undoes that', {
  skip,
}, async () => {
  await project.deploy(shop({}));
  await assertData('manager');
  const { stderr } = await lab.trySwarmctl('manager', 'service', 'rollback', 'shop_vpn');
  assert.match(stderr, /shop_db already runs as a service/);
  await swarmctl('stack', 'rollback', 'shop');
  await assertData('manager');
});
