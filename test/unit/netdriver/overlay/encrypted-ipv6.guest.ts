import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { after, before, test } from 'node:test';
import { eventually } from '../../../support/eventually.ts';
import { endpointConfig, overlayNetwork, sandboxConfig } from '../support/builders.ts';
import { testGrantKeys, testPeers } from '../support/granted-driver.ts';
import { Laboratory } from '../support/hosts.ts';
import { ask, greet, pour, swallow } from '../support/sockets.ts';
import { Capture } from './capture.ts';

/** Two hosts that reach each other by IPv6, and a container on each that is on an encrypted network. */
const lab = new Laboratory(2, { isByIpv6: true });
const secret = overlayNetwork('secret', { options: { encrypted: '' } });
const containers = [sandboxConfig('one'), sandboxConfig('two')] as const;
const [one, two] = containers.map(({ containerId }) => containerId.slice(0, 12)) as [
  string,
  string,
];

before(async () => {
  await lab.start();
  for (const [index, { driver }] of lab.hosts.entries()) {
    const config = containers[index as 0 | 1];
    await driver.createSandbox(config);
    const endpoint = endpointConfig(config.containerName, secret, `10.0.1.${3 + index}/24`);
    await driver.connect(config.containerId, endpoint);
  }
  const keys = [randomBytes(32), randomBytes(32), randomBytes(32)];
  const nonces = lab.hosts.map(({ driver }) => driver.espNonce);
  const peers = testPeers((index) => `fd90::${index}`).map((peer, i) => ({
    ...peer,
    espNonce: nonces[i] ?? Buffer.alloc(0),
  }));
  await Promise.all(lab.hosts.map(({ driver }) => driver.setPeers(peers, testGrantKeys, keys)));
});
after(() => lab.remove());

test('by IPv6 too, encrypted packets are read by nobody on the way, and fit', async () => {
  const [a, b] = lab.hosts;
  assert.ok(a && b);
  const text = 'a text that everybody knows';
  const size = 200_000;
  await greet(b.kernel, two, 80, text);
  await swallow(b.kernel, two, 81, size);
  const capture = new Capture(a.kernel.netnsPath(''));
  await eventually(async () => {
    assert.match(await ask(a.kernel, one, '10.0.1.4', 80, 1000), new RegExp(text));
  });
  assert.equal((await pour(a.kernel, one, '10.0.1.4', 81, size)).length, size);
  const packets = capture.end();
  assert.ok(!packets.some((packet) => packet.includes(text)));
  // The next header after that of IPv6 is ESP.
  const encrypted = packets.filter(
    (packet) => packet.readUInt16BE(12) === 0x86dd && packet[20] === 50,
  );
  assert.equal(Math.max(...encrypted.map((packet) => packet.length)), 1514);
});
