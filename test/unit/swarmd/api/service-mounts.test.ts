import assert from 'node:assert/strict';
import { it } from 'node:test';
import { JsonReader } from '../../../../common/formats/json/reader.ts';
import { mountFromApi } from '../../../../swarmd/api/convert/services/mount.ts';

it('a service is told why it cannot mount an image', () => {
  const mount = new JsonReader({ Type: 'image', Source: 'tools', Target: '/tools' });
  assert.throws(() => mountFromApi(mount), /services cannot have mounts of type image: nodes pull/);
});
