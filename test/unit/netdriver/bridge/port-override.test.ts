import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PortOverride } from '../../../../netdriver/bridge/port-override.ts';
import { EntryListeners } from '../../../../proto/gen/swarm/routes.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

const PLAIN = EntryListeners.create({ httpPort: 80, httpsPort: 443 });
const OVERRIDING = { ...PLAIN, overridePublishedPorts: true };

function setUp() {
  const host = { sockets: new Set<string>(), diverted: [] as readonly number[] };
  const override = new PortOverride({
    clock: new VirtualClock(),
    kernel: {
      reservePort(_netns, protocol, _address, port) {
        host.sockets.add(`${port}/${protocol}`);
        return { port, release: () => void host.sockets.delete(`${port}/${protocol}`) };
      },
    },
    firewall: {
      async setOverriddenPorts(ports) {
        host.diverted = ports;
      },
    },
  });
  return { host, override };
}

test('an overridden port has one publisher and no socket, which it gets back afterwards', async () => {
  const { host, override } = setUp();
  override.reserve('tcp', '', 80);
  override.reserve('udp', '', 443);
  await override.settle(OVERRIDING);
  override.reserve('tcp', '0.0.0.0', 443);
  override.reserve('tcp', '::', 443).release();
  assert.throws(() => override.reserve('tcp', '10.0.0.1', 443), /published already/);
  assert.deepEqual(host, { sockets: new Set(['443/udp']), diverted: [80, 443] });
  await override.settle(undefined);
  assert.deepEqual(host, { sockets: new Set(['443/udp', '80/tcp', '443/tcp']), diverted: [] });
});

test('turning the override off sends nothing to a task that still stops', async () => {
  const { host, override } = setUp();
  await override.settle(OVERRIDING);
  await override.handBack(PLAIN);
  await override.settle(PLAIN);
  assert.deepEqual(host.diverted, [80, 443]);
  await override.settle({ ...PLAIN, httpPort: 9080 });
  assert.deepEqual(host.diverted, [443]);
});
