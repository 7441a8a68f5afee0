import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import type { DeviceRequest } from '../../../../common/docker/containers/devices.ts';
import { CdiRegistry } from '../../../../worker/runtime/oci/cdi/registry.ts';
import { checkDeviceRequest, requestedNames } from '../../../../worker/runtime/oci/cdi/requests.ts';
import { parseCdiSpec } from '../../../../worker/runtime/oci/cdi/spec.ts';

const spec = (containerEdits: object, name = '0') =>
  JSON.stringify({ cdiVersion: '0.7.0', kind: 'a.com/gpu', devices: [{ name, containerEdits }] });

test('a CDI spec with a wrong field is refused, and the field is named', () => {
  const wrong: [string, RegExp][] = [
    ['[]', /must be an object/],
    ['{"kind":"a.com/gpu"}', /cdiVersion is missing/],
    [spec({}, 'a b'), /not a valid kind and name/],
    [spec({ env: ['A'] }), /invalid env: "A"/],
    [spec({ deviceNodes: [{ path: 'dev/x' }] }), /invalid path/],
    [spec({ deviceNodes: [{ path: '/x', permissions: 'x' }] }), /invalid permissions/],
    [spec({ mounts: [{ hostPath: '/x' }] }), /containerPath is missing/],
    [spec({ hooks: [{ hookName: 'never', path: '/x' }] }), /invalid hookName/],
    [spec({ additionalGids: [-1] }), /invalid additionalGids/],
  ];
  for (const [text, message] of wrong) assert.throws(() => parseCdiSpec(text, 'json'), message);
});

test('--gpus selects CDI devices by count or ID', () => {
  const known = ['0', '1', 'GPU-a', 'GPU-b', 'all'].map((name) => `nvidia.com/gpu=${name}`);
  const select = (request: DeviceRequest, names = known) =>
    Object.values(requestedNames(request, names)).join();
  assert.equal(select({ Count: -1 }), 'nvidia.com/gpu=all');
  assert.equal(select({ Count: -1 }, known.slice(0, -1)), 'nvidia.com/gpu=0,nvidia.com/gpu=1');
  assert.equal(select({ Count: 1 }), 'nvidia.com/gpu=0');
  assert.equal(select({ DeviceIDs: ['GPU-b'] }), 'nvidia.com/gpu=GPU-b');
  assert.match(select({ Count: 3 }), /asks for 3 GPUs, but this node has 2/);
  assert.match(select({ Count: 1, Driver: 'amd' }), /found no GPU/);
  assert.match(select({ Count: 1 }, [...known, 'amd.com/gpu=0']), /ambiguous/);
  assert.throws(() => checkDeviceRequest({ Driver: 'cdi', DeviceIDs: ['0'] }), /CDI device name/);
  assert.throws(() => checkDeviceRequest({ Driver: 'amd', Count: 1, DeviceIDs: ['0'] }), /Count/);
});

test('a later CDI directory wins, and a broken file costs only its own devices', async (t) => {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-cdi-'));
  t.after(() => rm(dir, { recursive: true }));
  await mkdir(join(dir, 'run'));
  const registry = new CdiRegistry([dir, join(dir, 'run'), join(dir, 'absent')]);
  const envOf = async (name: string) => {
    const DeviceRequests = [{ Driver: 'cdi', DeviceIDs: [`a.com/gpu=${name}`] }];
    return (await registry.editsFor({ DeviceRequests })).flatMap(({ env }) => env);
  };
  await writeFile(join(dir, 'a.json'), spec({ env: ['FROM=etc'] }));
  await writeFile(join(dir, 'broken.yaml'), 'devices: [');
  assert.deepEqual(await envOf('0'), ['FROM=etc']);
  await assert.rejects(
    envOf('1'),
    /gpu=1 is not on this node.*define a.com\/gpu=0; skipped.*broken/,
  );
  await writeFile(join(dir, 'b.json'), spec({}));
  await assert.rejects(envOf('0'), /both .*a\.json and .*b\.json define it/);
  await writeFile(join(dir, 'run/a.json'), spec({ env: ['FROM=run'] }));
  assert.deepEqual(await envOf('0'), ['FROM=run']);
  await writeFile(join(dir, 'run/a.json'), spec({ intelRdt: { closID: 'x' } }));
  await assert.rejects(envOf('0'), /intelRdt in .* is not supported/);
});
