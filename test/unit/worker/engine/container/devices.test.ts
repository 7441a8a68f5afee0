import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { devicesOf } from '../../../../../worker/engine/container/spec/devices.ts';
import { mkfifo, mknod } from '../../../../../worker/runtime/system/libc.ts';
import { skipReason } from '../harness.ts';

test('a directory stands for the devices below it', { skip: skipReason }, async () => {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-devices-'));
  try {
    const empty = join(dir, 'empty');
    await mkdir(empty);
    await mkdir(join(dir, 'card'));
    mkfifo(join(dir, 'pipe'), 0o600);
    mknod(join(dir, 'card', 'null'), 0o020600, { major: 1, minor: 3 });
    const of = (PathOnHost: string) =>
      devicesOf({ Devices: [{ PathOnHost, PathInContainer: '/dev/dri', CgroupPermissions: 'r' }] });
    const found = (await of(dir)).map(({ access, device }) => [access, device.path, device.minor]);
    assert.deepEqual(found, [['r', '/dev/dri/card/null', 3]]);
    for (const none of [empty, join(dir, 'pipe'), join(dir, 'missing')]) {
      await assert.rejects(of(none), /error gathering device information/);
    }
  } finally {
    await rm(dir, { recursive: true });
  }
});
