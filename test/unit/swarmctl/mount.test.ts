import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseMount } from '../../../swarmctl/options/mount.ts';

describe('--mount', () => {
  it('takes image mounts and tmpfs options', () => {
    assert.deepEqual(parseMount('type=image,src=tools:1,dst=/t,image-subpath=bin'), {
      Type: 'image',
      Source: 'tools:1',
      Target: '/t',
      ImageOptions: { Subpath: 'bin' },
    });
    const { TmpfsOptions } = parseMount('type=tmpfs,dst=/t,tmpfs-opt=exec,tmpfs-opt=uid=7');
    assert.deepEqual(TmpfsOptions, { Options: [['exec'], ['uid', '7']] });
  });

  it('takes the values of bind-recursive that Docker takes', () => {
    const of = (value: string) => parseMount(`type=bind,src=/a,dst=/a,bind-recursive=${value}`);
    assert.deepEqual(of('disabled')['BindOptions'], { NonRecursive: true });
    assert.deepEqual(of('writable')['BindOptions'], { ReadOnlyNonRecursive: true });
    assert.throws(() => of('yes'), /must be one of enabled, disabled, writable, readonly/);
  });
});
