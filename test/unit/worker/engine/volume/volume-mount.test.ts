import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { volumeMount, withServerAddress } from '../../../../../worker/engine/files/volume-mount.ts';

describe('the server of a network volume', () => {
  const dataOf = async (type: string, device: string, o: string) => {
    const resolve = async (host: string) => (host === 'nas' ? '192.0.2.9' : assert.fail(host));
    return (await withServerAddress(volumeMount('v', { type, device, o })!, resolve)).data;
  };

  it('is resolved for NFS and CIFS', async () => {
    assert.equal(await dataOf('nfs', ':/x', 'addr=nas,vers=4'), 'addr=192.0.2.9,vers=4');
    assert.equal(await dataOf('cifs', '//nas/my share', 'user=a'), 'ip=192.0.2.9,user=a');
    assert.equal(await dataOf('smb3', '\\\\nas\\x', ''), 'ip=192.0.2.9');
    assert.equal(await dataOf('cifs', '//alias/x', 'addr=nas'), 'addr=192.0.2.9');
  });

  it('is left alone if it is an address', async () => {
    assert.equal(await dataOf('cifs', '//192.0.2.1/x', 'user=a'), 'user=a');
    assert.equal(await dataOf('cifs', '//alias/x', 'ip=192.0.2.1'), 'ip=192.0.2.1');
    assert.equal(await dataOf('nfs', ':/x', 'addr=fe80::1%eth0'), 'addr=fe80::1%eth0');
  });

  it('gets a CIFS password with an escaped comma unchanged', async () => {
    assert.equal(await dataOf('cifs', '//192.0.2.1/x', 'ro,password=a,,ro'), 'password=a,,ro');
  });
});
