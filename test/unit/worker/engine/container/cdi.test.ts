import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { deviceConfig } from '../../../../../common/docker/containers/devices.ts';
import type { HostConfig } from '../../../../../worker/engine/types.ts';
import { Lab, logText, skipReason } from '../harness.ts';

const spec = (dir: string) => `
cdiVersion: 0.7.0
kind: vendor.com/gpu
containerEdits:
  env: [DRIVER=cdi]
  additionalGids: [0, 44]
  mounts: [{hostPath: ${dir}/library, containerPath: /lib/gpu, options: [ro, bind]}]
  hooks: [{hookName: createContainer, path: /bin/sh, args: [sh, -c, "echo hook >> ${dir}/canary"]}]
devices:
  - name: 0
    containerEdits:
      deviceNodes: [{path: /dev/gpu0, hostPath: /dev/zero, fileMode: 0600}]
  - name: 1
    containerEdits:
      deviceNodes: [{path: /dev/gpu1, type: c, major: 1, minor: 7}]
  - name: unplugged
    containerEdits:
      deviceNodes: [{path: /dev/swarm-absent}]
`;

test('a container gets the edits of its CDI devices alone', { skip: skipReason }, async (t) => {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-cdi-'));
  await writeFile(join(dir, 'gpu.yaml'), spec(dir));
  await writeFile(join(dir, 'library'), 'library\n');
  const lab = await Lab.open({ cdiSpecDirs: [dir] });
  t.after(() => lab.close().then(() => rm(dir, { recursive: true })));
  const { engine } = lab;
  const run = async (HostConfig: HostConfig, script: string) => {
    const body = { Image: 'busybox', User: '7:7', Cmd: ['sh', '-c', script], HostConfig };
    const { id } = await engine.create(body);
    await engine.startContainer(id);
    await engine.wait(id, 'not-running');
    return logText(await engine.logs(id, { stdout: true, stderr: true, follow: false }));
  };
  const nodes = 'stat -c "%n %t:%T %a %u" /dev/gpu*';

  assert.equal(
    await run({ DeviceRequests: [{ Count: 2, Capabilities: [['gpu']] }] }, nodes),
    '/dev/gpu0 1:5 600 7\n/dev/gpu1 1:7 666 7\n',
  );
  assert.equal(await readFile(join(dir, 'canary'), 'utf8'), 'hook\n');

  const one = deviceConfig(['vendor.com/gpu=0']);
  const script = 'ls /dev/gpu*; head -c 3 /dev/gpu0 | wc -c; echo $DRIVER; id -G; cat /lib/gpu';
  assert.equal(await run(one, script), '/dev/gpu0\n3\ncdi\n7 44\nlibrary\n');
  await assert.rejects(run(deviceConfig(['vendor.com/gpu=9']), ''), /gpu=9 is not on this node/);
  await assert.rejects(
    run(deviceConfig(['vendor.com/gpu=unplugged']), ''),
    /device \/dev\/swarm-absent of a CDI spec is missing on this node/,
  );
});
