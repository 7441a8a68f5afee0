import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { Accounts } from '../../../../../worker/engine/container/spec/accounts.ts';
import {
  MARKER_FILE,
  writeMarkerFile,
} from '../../../../../worker/engine/container/spec/marker-file.ts';

describe('the users and groups that containers name', () => {
  it('are read once for an image, and again from a container that changed', async (t) => {
    const dir = await mkdtemp(join(tmpdir(), 'swarm-accounts-'));
    t.after(() => rm(dir, { recursive: true }));
    const write = async (layer: string, user: string) => {
      await mkdir(join(dir, layer, 'etc'), { recursive: true });
      await writeFile(join(dir, layer, 'etc', 'passwd'), `${user}:x:1000:1000::/:/bin/sh\n`);
    };
    const accounts = new Accounts();
    const userOf = async (container: string, image = 'image') => {
      await mkdir(join(dir, container), { recursive: true });
      const options = [`upperdir=${join(dir, container)}`, `lowerdir=${join(dir, image)}`];
      const rootfs = [{ type: 'overlay', source: 'overlay', target: '', options }];
      if (!existsSync(join(dir, container, MARKER_FILE))) await writeMarkerFile(rootfs);
      return (await accounts.read(rootfs, join(dir, 'mount'))).passwd.split(':')[0];
    };
    await write('image', 'first');
    await write('other', 'second');
    assert.equal(await userOf('a'), 'first');
    assert.equal(await userOf('b', 'other'), 'second');
    // No image changes: that the new name is not seen tells that nobody looked.
    await write('image', 'unseen');
    assert.equal(await userOf('c'), 'first');
    await write('d', 'own');
    assert.equal(await userOf('d'), 'own');
    assert.equal(await userOf('a'), 'first');
  });
});
