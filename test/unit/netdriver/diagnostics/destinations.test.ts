import assert from 'node:assert/strict';
import { test } from 'node:test';
import { entryOf } from '../../../../netdriver/diagnostics/destinations.ts';

/** Where port 8080 leads, of a container on a bridge of IPv4; or where it is instead. */
function led(hostIp: string, address: string) {
  const sandbox = {
    config: { containerName: 'web' },
    egress: { address: '172.17.0.2/16', subnets: [] },
    ports: [{ protocol: 'tcp', hostIp, hostPort: 8080, containerPort: 80 }],
  };
  const kernel = {
    state: () => ({
      addresses: [{ address: '192.0.2.1/24', dev: 'eth0' }],
      ipv6: { addresses: [] },
    }),
  };
  const components = { kernel, overlays: {}, sandboxes: () => [sandbox] };
  const { candidates, elsewhere } = entryOf(components as never, 'tcp', { address, port: 8080 });
  return candidates[0]?.address ?? elsewhere;
}

test('a port of a container leads to it only at the addresses that it is published on', () => {
  for (const at of ['', '0.0.0.0', '192.0.2.1', 'eth0'])
    assert.equal(led(at, '192.0.2.1'), '172.17.0.2');
  assert.deepEqual(led('127.0.0.1', '192.0.2.1'), ['127.0.0.1']);
  assert.deepEqual(led('', 'fd00::1'), ['0.0.0.0']);
});
