import assert from 'node:assert/strict';
import { test } from 'node:test';
import { problem } from '../../../../support/fake-acme.ts';
import { CertificateWorld, DAY, HOST, HOUR, MINUTE } from './certificate-world.ts';

test('the backoff survives failovers, a removed route and a detour over tls=internal', async (t) => {
  const world = await CertificateWorld.start(t);
  world.ca.wrongDns.add(HOST);
  assert.match((await world.serve()).Message, /connection refused.*A and AAAA/);
  for (let i = 0; i < 40; i++) {
    await world.route();
    await world.after();
    await world.failover();
    await world.serve(',tls=internal');
    await world.serve();
    await world.after(MINUTE);
  }
  assert.equal(world.ca.orders.length, 4);
  await world.after(DAY);
  assert.equal(world.ca.orders.length, 9);
  world.ca.wrongDns.clear();
  assert.equal((await world.renew()).State, 'valid');
});

test('manual retries stay within four rejections per hour', async (t) => {
  const world = await CertificateWorld.start(t);
  world.ca.wrongDns.add(HOST);
  await world.serve();
  for (let i = 0; i < 3; i++) await world.renew();
  await assert.rejects(world.renew(), /before 1970.*rejected 4 orders/);
  await world.after(59 * MINUTE);
  assert.equal(world.ca.orders.length, 4);
});

test('changed settings stay within four rejections per hour too', async (t) => {
  const world = await CertificateWorld.start(t);
  world.ca.wrongDns.add(HOST);
  await world.serve();
  for (let i = 0; i < 6; i++) {
    await world.configure({ email: `${i}@example.com` });
    assert.equal((await world.after()).State, 'failing');
  }
  assert.equal(world.ca.orders.length, 4);
  world.ca.wrongDns.clear();
  assert.equal((await world.after(HOUR)).State, 'valid');
});

test('manual renewals stay within three per week, whatever happens to the route', async (t) => {
  const world = await CertificateWorld.start(t);
  await world.serve();
  for (let i = 0; i < 3; i++) await world.renew();
  await world.serve(',tls=internal');
  await world.control.renewCertificate({ host: HOST });
  assert.equal((await world.serve()).Serial, 's3');
  await assert.rejects(world.renew(), /renewed early 3 times/);
  await world.after(7 * DAY);
  assert.equal((await world.renew()).Serial, 's4');
});

for (const [detail, other] of [
  ['too many new orders from this account, see https://example.com/limits#domain', 'failing'],
  ['limit reached for "example.com"', 'valid'],
  ['limit reached for this exact set of identifiers', 'valid'],
] as const) {
  test(`nothing overrides Retry-After, and other hosts are ${other}: ${detail}`, async (t) => {
    const world = await CertificateWorld.start(t);
    world.ca.intercept = ({ host }) =>
      host ? problem(429, 'rateLimited', detail, 7_200) : undefined;
    await world.serve();
    world.ca.intercept = () => undefined;
    await world.failover();
    await world.configure({ email: 'a@example.com' });
    await assert.rejects(world.renew(), /Retry-After/);
    await world.route(`${HOST}:80`, 'example.org:80');
    assert.equal((await world.after(2 * HOUR - MINUTE)).State, 'failing');
    assert.equal(world.status('example.org').State, other);
    assert.equal((await world.after(2 * MINUTE)).State, 'valid');
    assert.equal(world.status('example.org').State, 'valid');
  });
}

test('an account-wide limit stops the queued orders, but not those at another CA', async (t) => {
  const world = await CertificateWorld.start(t);
  world.ca.intercept = ({ host }) => (host ? problem(429, 'rateLimited') : undefined);
  await world.route(`${HOST}:80`, ...Array.from({ length: 20 }, (_, i) => `h${i}.example.com:80`));
  await world.after(30 * MINUTE);
  assert.equal(world.ca.count('new-order'), 5);
  world.ca.intercept = () => undefined;
  await world.configure({ directory: 'https://other.invalid/directory' });
  assert.equal((await world.after()).State, 'valid');
});

test('a CA that always suggests renewing now causes no loop', async (t) => {
  const world = await CertificateWorld.start(t);
  world.ca.window = () => [0, 1];
  await world.serve();
  await world.after(DAY);
  assert.equal(world.ca.orders.length, 4);
});
