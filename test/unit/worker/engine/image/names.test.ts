import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import {
  isAmbiguous,
  nameFor,
  namesToRemove,
  namesToSave,
} from '../../../../../worker/engine/image/names.ts';
import type { ImageName } from '../../../../../worker/runtime/image/store/store.ts';

const DIGEST = `sha256:${'a'.repeat(64)}`;
const named = (...names: string[]) =>
  names.map((name) => ({ name, repoDigest: '' }) as unknown as ImageName);
const box = named('docker.io/library/box:1', 'docker.io/library/box:2', 'host:5000/box:1');

describe('the names of an image', () => {
  it('cannot look like an image ID', () => {
    assert.throws(() => nameFor('sha256', 'abc123'), /ambiguous tag/);
    assert.equal(nameFor('team/sha256', '1'), 'docker.io/team/sha256:1');
  });

  it('that are saved are one tag, or all of a repository', () => {
    assert.deepEqual(namesToSave(box, 'box:2'), ['docker.io/library/box:2']);
    assert.deepEqual(namesToSave(box, 'box'), [
      'docker.io/library/box:1',
      'docker.io/library/box:2',
    ]);
    assert.deepEqual(namesToSave(box, 'host:5000/box'), ['host:5000/box:1']);
    assert.deepEqual(namesToSave(box, 'a'.repeat(64)), []);
  });

  it('that are removed are one tag, and with the last of a repository its digests', () => {
    const removed = (names: ImageName[], reference: string) =>
      namesToRemove(names, reference).map(({ name }) => name);
    const pulled = named('host:5000/box:1', `host:5000/box@${DIGEST}`, 'host:5000/other:1');
    assert.deepEqual(removed(box, 'box:1'), ['docker.io/library/box:1']);
    assert.deepEqual(removed(pulled, 'host:5000/box:1'), [
      'host:5000/box:1',
      `host:5000/box@${DIGEST}`,
    ]);
    assert.deepEqual(removed(pulled, `host:5000/box@${DIGEST}`), [`host:5000/box@${DIGEST}`]);
    assert.deepEqual(removed(box, DIGEST), []);
  });

  it('do not let it be removed by its id when there are several', () => {
    assert.equal(isAmbiguous(named('a/b:1')), false);
    assert.equal(isAmbiguous(named('a/b:1', `a/b@${DIGEST}`)), false);
    assert.equal(isAmbiguous(named('a/b:1', 'a/b:2')), true);
    assert.equal(isAmbiguous(named('a/b:1', `a/c@${DIGEST}`)), true);
  });
});
