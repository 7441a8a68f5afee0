import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drained, requestsFinished } from '../../../../netdriver/sandbox/drain.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';
import { endpointConfig, ingressNetwork } from '../support/builders.ts';

/** Milliseconds until a container is drained that still gets a connection every 50 ms for `busyMs`. */
async function timeOf({
  busyMs,
  followed = Promise.resolve(),
  convergenceMs,
  device = 'eth0',
}: {
  device?: string;
  busyMs: number;
  followed?: Promise<unknown>;
  convergenceMs: number;
}): Promise<number> {
  const clock = new VirtualClock();
  const start = clock.now();
  const kernel = {
    acceptedConnections: () => Math.floor(Math.min(clock.now() - start, busyMs) / 50),
    receivedPackets: (_: unknown, devices: readonly string[]) =>
      devices.includes(device) ? clock.now() : 0,
  };
  let end: number | undefined;
  void drained(
    { clock, kernel },
    { netns: 'task', devices: ['eth0'], convergenceMs, followed },
  ).then(() => {
    end = clock.now();
  });
  while (end === undefined) await clock.advance(10);
  return end - start;
}

test('a container that gets no more connections is drained when all had time to follow', async () => {
  assert.equal(await timeOf({ convergenceMs: 700, busyMs: 0 }), 700);
  assert.equal(await timeOf({ convergenceMs: 700, busyMs: 500 }), 700);
  assert.equal(await timeOf({ convergenceMs: 0, busyMs: 0 }), 200);
});

test('and later while a node still sends some', async () => {
  const end = await timeOf({ convergenceMs: 700, busyMs: 1_500 });
  assert.ok(end >= 1_700 && end <= 1_900, `${end} ms`);
});

test('connections through a host port do not delay it', async () => {
  assert.equal(await timeOf({ convergenceMs: 700, busyMs: 60_000, device: 'eth1' }), 700);
});

test('but not for ever: connections may be its own', async () => {
  assert.equal(await timeOf({ convergenceMs: 700, busyMs: 60_000 }), 3_500);
});

test('a balancer of this node that is stuck keeps no container from its end', async () => {
  const followed = new Promise(() => undefined);
  assert.equal(await timeOf({ convergenceMs: 700, busyMs: 0, followed }), 3_200);
});

test("only a proxy's connections delay the stop signal, and at most until the timeout", async () => {
  const address = '10.0.0.5/24';
  const config = endpointConfig('web', ingressNetwork, address, {
    routedPorts: [{ targetPort: 80, dialPort: 80 }],
  });
  const sandbox = {
    netns: 'task',
    hostnameAddresses: [],
    ingress: { config, address, ifname: 'eth0', mac: '', gateway: '' },
  };
  const delayMs = async (peer: string, openMs: number): Promise<number> => {
    const clock = new VirtualClock();
    const start = clock.now();
    const kernel = { connectedPeers: () => (clock.now() - start < openMs ? [peer] : []) };
    const end = requestsFinished({ clock, kernel }, sandbox, 10_000).then(() => clock.now());
    await clock.advance(20_000);
    return (await end) - start;
  };
  assert.equal(await delayMs('10.0.0.2', 3_000), 3_250);
  assert.equal(await delayMs('10.0.0.2', Infinity), 10_000);
  assert.equal(await delayMs('192.0.2.1', Infinity), 0);
  assert.equal(await delayMs('10.0.0.5', Infinity), 0);
});
