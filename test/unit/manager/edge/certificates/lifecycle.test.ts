import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ROUTE_LIMITS } from '../../../../../common/limits/routes.ts';
import { RequestOrigin } from '../../../../../proto/gen/swarm/origin.ts';
import { HostCertificate } from '../../../../../proto/gen/swarm/routes.ts';
import { problem } from '../../../../support/fake-acme.ts';
import { CertificateWorld, DAY, HOST, HOUR, MINUTE } from './certificate-world.ts';

for (const [tls, lifetimeMs, renewalMs] of [
  ['internal', 90 * DAY, 60 * DAY],
  ['acme', 90 * DAY, 60 * DAY],
  ['acme', 6 * DAY, 3 * DAY],
] as const) {
  test(`tls=${tls} renews after ${renewalMs / DAY} days of the wall clock`, async (t) => {
    const world = await CertificateWorld.start(t);
    world.ca.lifetimeMs = lifetimeMs;
    const { Serial } = await world.serve(`,tls=${tls}`);
    world.clock.step(renewalMs * 0.9);
    assert.equal((await world.after(HOUR)).Serial, Serial);
    world.clock.step(renewalMs * 0.1);
    assert.notEqual((await world.after(HOUR)).Serial, Serial);
  });
}

test('ARI moves the renewal, writes only then, and the order names its predecessor', async (t) => {
  const world = await CertificateWorld.start(t);
  world.ca.window = () => [70 * DAY, 71 * DAY];
  await world.serve();
  const index = world.store.appliedIndex;
  assert.equal(Math.floor(Date.parse((await world.after(DAY)).RenewAt!) / DAY), 70);
  assert.deepEqual([world.ca.count('ari'), world.store.appliedIndex], [5, index]);
  world.ca.window = (serial) => (serial === 's0' ? [0, 1] : [200 * DAY, 201 * DAY]);
  const { RenewAt, NotAfter } = await world.after(6 * HOUR);
  assert.equal(world.ca.orders[1]?.replaces, 's0');
  assert.ok(RenewAt! < NotAfter!);
  world.ca.intercept = ({ payload }) =>
    payload.replaces ? problem(409, 'alreadyReplaced') : undefined;
  assert.equal((await world.renew()).Serial, 's2');
});

test('a certificate whose renewal fails is kept, and reported until it expires', async (t) => {
  const world = await CertificateWorld.start(t);
  world.ca.lifetimeMs = 100 * MINUTE;
  await world.serve();
  world.ca.wrongDns.add(HOST);
  for (const state of ['valid', 'failing', 'expiring', 'expired']) {
    const { State, Serial } = await world.after(31 * MINUTE);
    assert.deepEqual([State, Serial], [state, 's0']);
  }
});

test('another directory or mode reissues while the old certificate serves', async (t) => {
  const world = await CertificateWorld.start(t);
  await world.serve();
  await world.configure({ directory: 'https://other.invalid/directory' });
  const { State, Serial } = await world.after(100);
  assert.deepEqual([State, Serial], ['pending', 's0']);
  assert.equal((await world.after()).Serial, 's1');
  assert.match((await world.serve(',tls=internal')).Serial!, /^key/);
  assert.equal((await world.serve()).Serial, 's1');
});

test('the certificate of a removed route is reused, not renewed, and pruned', async (t) => {
  const world = await CertificateWorld.start(t);
  const isStored = () => world.store.view((tx) => tx.get('certificate', HOST) !== undefined);
  world.ca.lifetimeMs = 6 * DAY;
  await world.serve();
  await world.route();
  await world.after();
  assert.equal(world.clock.pending, 0, 'no timer without routes');
  assert.equal((await world.serve()).Serial, 's0');
  await world.route('other.example.com:80,tls=off');
  await world.after(29 * DAY);
  assert.deepEqual([isStored(), world.ca.orders.length], [true, 1]);
  await world.after(2 * DAY);
  assert.equal(isStored(), false);
});

test('unused internal certificates do not evict one from ACME', async (t) => {
  const world = await CertificateWorld.start(t);
  const { max } = ROUTE_LIMITS.unusedCertificates;
  await world.serve();
  await world.route();
  await world.after();
  const fields = { issued: { source: 'internal' }, unusedSince: new Date(world.clock.now()) };
  await world.store.batch(Array(max).keys(), (tx, i) =>
    tx.create('certificate', HostCertificate.fromPartial({ id: `${i}.test`, ...fields })),
  );
  await world.clock.until(() => world.store.view((tx) => tx.count('certificate')) === max, MINUTE);
  assert.equal((await world.serve()).Serial, 's0');
});

test("only the deployers of a host's stack renew it, and refusals name their cause", async (t) => {
  const world = await CertificateWorld.start(t);
  const renew = (host: string, role = 'deployer', stack = 'shop') =>
    world.control.renewCertificate(
      { host },
      RequestOrigin.fromPartial({ caller: { name: 'u', role, stacks: [stack] } }),
    );
  await world.route(`${HOST}:80`, 'off.test:80,tls=off', 'own.test:80,cert=pem');
  await world.after();
  for (const role of ['viewer', 'operator'])
    await assert.rejects(renew(HOST, role), { code: 'SWM_PERMISSION_DENIED' });
  await assert.rejects(renew(HOST, 'deployer', 'blog'), { code: 'SWM_PERMISSION_DENIED' });
  await assert.rejects(renew('none.test'), { code: 'SWM_NOT_FOUND' });
  await assert.rejects(renew('off.test'), /tls=off/);
  await assert.rejects(renew('own.test'), /secret pem/);
  await renew('Shop.Example.COM.');
  assert.equal((await world.after()).Serial, 's1');
});

test('an internal certificate from a clock that was ahead is replaced', async (t) => {
  const world = await CertificateWorld.start(t);
  world.clock.step(365 * DAY);
  await world.serve(',tls=internal');
  world.clock.step(-365 * DAY);
  assert.ok(Date.parse((await world.after(HOUR)).NotBefore!) <= world.clock.now());
});
