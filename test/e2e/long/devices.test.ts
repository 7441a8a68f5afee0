// @covers manager/workloads/scheduler worker/runtime/oci worker/agent/container

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { converges, image, Lab, lines, noLab } from '../lab.ts';

/** Devices, runtimes and image garbage collection, from a daemon's configuration file to a task. */
const skip = noLab;
const CDI_SPEC = {
  cdiVersion: '0.6.0',
  kind: 'vendor.com/gpu',
  devices: ['/dev/zero', '/dev/full'].map((hostPath, index) => ({
    name: `${index}`,
    containerEdits: { deviceNodes: [{ path: `/dev/gpu${index}`, hostPath }] },
  })),
};
const CONFIG = `
cdi-spec-dir: [/run/test-cdi]
node-generic-resource: {gpu: [vendor.com/gpu=0, vendor.com/gpu=1]}
add-runtime: {other: runc}
default-runtime: other
`;
let lab: Lab;

const swarmctl = (...args: string[]) => lab.swarmctl(lab.manager, ...args);
const write = (path: string, text: string) =>
  lab.exec(lab.manager, 'sh', '-c', 'mkdir -p "$(dirname "$0")"; echo "$1" >"$0"', path, text);

before(async () => {
  if (skip) return;
  lab = await Lab.up({ workers: 0 });
  await write('/run/test-cdi/gpu.json', JSON.stringify(CDI_SPEC));
  await write('/run/swarmd.yaml', CONFIG);
  process.env['SWARMD_FLAGS'] = '--config /run/swarmd.yaml';
  await lab.verb('restart', lab.manager);
  await converges(() => swarmctl('node', 'ls'));
});
after(async () => {
  delete process.env['SWARMD_FLAGS'];
  await lab?.down();
});

const create = (name: string, ...flags: string[]) =>
  swarmctl(
    'service',
    'create',
    '--name',
    name,
    '--stop-grace-period',
    '0s',
    ...flags,
    image('alpine'),
    'sleep',
    '600',
  );

test('each task gets its own GPU, and the devices of its service', { skip }, async () => {
  const flags = ['--generic-resource', 'gpu=1', '--device', '/dev/zero:/dev/gpu-control'];
  await create('train', '-d', '--replicas', '2', ...flags);
  await converges(async () => {
    const ids = lines(await swarmctl('ps', '-q'));
    const seen = ids.map((id) => swarmctl('exec', id, 'sh', '-c', 'echo /dev/gpu*'));
    assert.deepEqual((await Promise.all(seen)).flatMap(lines).sort(), [
      '/dev/gpu-control /dev/gpu0',
      '/dev/gpu-control /dev/gpu1',
    ]);
  });
  assert.match(await swarmctl('info'), /Runtimes: .*other.*\n Default Runtime: other/);
});

test('a task whose device is missing says so', { skip }, async () => {
  await create('modem', '-d', '--restart-condition', 'none', '--device', '/dev/swarm-absent');
  await converges(async () => {
    const tasks = await swarmctl('service', 'ps', '--no-trunc', 'modem');
    assert.match(tasks, /device "\/dev\/swarm-absent": no such file/);
  });
});

test('the image of a removed service is collected, and counted', { skip }, async () => {
  await swarmctl('service', 'rm', 'train', 'modem');
  await converges(async () => assert.deepEqual(lines(await swarmctl('ps', '-aq')), []));
  await write('/run/swarmd.yaml', `${CONFIG}image-gc-high-threshold: 0\nimage-gc-min-age: 0`);
  await lab.exec(lab.manager, 'sh', '-c', 'kill -HUP "$(cat /run/swarm/swarmd.pid)"');
  await converges(async () => assert.deepEqual(lines(await swarmctl('images', '-q')), []));
  const metrics = ['curl', '-s', '--unix-socket', '/run/swarm/swarmd.sock', 'http://swarm/metrics'];
  assert.match(await lab.exec(lab.manager, ...metrics), /^swarm_image_gc_removed_total 1$/m);
});
