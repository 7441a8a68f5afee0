import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ROUTE_LIMITS } from '../../../../../common/limits/routes.ts';
import { problem, reply } from '../../../../support/fake-acme.ts';
import { CertificateWorld, DAY, HOST, MINUTE } from './certificate-world.ts';

test('nothing is sent before the terms are agreed', async (t) => {
  const world = await CertificateWorld.start(t, { termsAgreed: false });
  assert.match((await world.serve()).Message, /--acme-agree-terms/);
  await assert.rejects(world.renew(), /--acme-agree-terms/);
  await world.after(DAY);
  assert.deepEqual(world.ca.requests, []);
  await world.configure({ termsAgreed: true });
  assert.equal((await world.after()).State, 'valid');
});

for (const step of [
  'new-account',
  'new-order',
  'authorization',
  'challenge',
  'finalize',
  'certificate',
]) {
  test(`the next leader completes the order after a lost response to ${step}`, async (t) => {
    const world = await CertificateWorld.start(t);
    await world.route(`${HOST}:80`);
    await world.clock.until(() => world.ca.count(step) > 0, MINUTE, 20);
    await world.failover();
    assert.equal((await world.after()).State, 'valid');
    assert.deepEqual(
      [world.ca.accounts.size, world.ca.orders.length, world.ca.count('challenge')],
      [1, 1, 1],
    );
  });
}

test('an order survives a timeout, and is replaced once the CA has deleted it', async (t) => {
  const world = await CertificateWorld.start(t);
  world.ca.intercept = ({ step }) => (step === 'finalize' ? 'hang' : undefined);
  await world.serve();
  assert.match((await world.after(5 * MINUTE)).Message, /no response within 30 s/);
  assert.equal(world.ca.orders.length, 1);
  world.ca.intercept = ({ step }) =>
    step === 'order' && world.ca.orders.length === 1 ? problem(404, 'malformed') : undefined;
  assert.equal((await world.after(10 * MINUTE)).Serial, 's1');
});

test('validation waits for every entry node', async (t) => {
  const world = await CertificateWorld.start(t);
  world.ca.silentAddresses.add('192.0.2.2');
  await world.serve();
  assert.equal(world.ca.count('challenge'), 0);
  world.ca.silentAddresses.clear();
  assert.equal((await world.after()).State, 'valid');
});

test('the wait for entry nodes is bounded, unless all report an error', async (t) => {
  const world = await CertificateWorld.start(t);
  const report = (id: string, proxyError?: string) =>
    world.store.update((tx) => tx.update('node', { ...tx.get('node', id)!, proxyError }));
  world.ca.silentAddresses.add('192.0.2.1').add('192.0.2.2');
  for (const id of ['a', 'b']) await report(id, 'port 80 is in use');
  await world.serve();
  assert.match((await world.after(MINUTE)).Message, /no entry node answers.*port 80 is in use/);
  assert.equal(world.ca.count('challenge'), 0);
  await report('a');
  assert.equal((await world.after(2 * MINUTE)).Serial, 's0');
});

test('slow orders do not hold up other hosts, and their number is bounded', async (t) => {
  const world = await CertificateWorld.start(t);
  const slow = Array.from({ length: 120 }, (_, i) => `slow${i}.example.com:80`);
  world.ca.intercept = ({ step, host }) =>
    step === 'authorization' && host !== HOST ? 'hang' : undefined;
  await world.route(...slow.slice(0, 12), `${HOST}:80`, ...slow.slice(12));
  assert.equal((await world.after()).State, 'valid');
  await world.after(24_000);
  assert.equal(world.ca.orders.length, ROUTE_LIMITS.acmeOrders.max + 1);
  assert.equal(world.ca.count('new-account'), 1);
});

test('polling an order honours Retry-After and writes nothing', async (t) => {
  const world = await CertificateWorld.start(t);
  world.ca.intercept = ({ step }) =>
    step === 'order' ? reply({ status: 'processing' }, { 'retry-after': '20' }) : undefined;
  await world.serve();
  const index = world.store.appliedIndex;
  await world.after(MINUTE);
  assert.deepEqual([world.ca.count('order'), world.store.appliedIndex], [4, index]);
});

test('bad nonces are retried, and a valid authorization is reused', async (t) => {
  const world = await CertificateWorld.start(t);
  world.ca.intercept = ({ host }) =>
    host && world.ca.requests.length % 3 ? problem(400, 'badNonce') : undefined;
  await world.serve();
  const challenges = world.ca.count('challenge');
  assert.equal((await world.renew()).Serial, 's1');
  assert.equal(world.ca.count('challenge'), challenges);
});

test('a forgotten account is registered again, and a deactivated one gets a new key', async (t) => {
  const world = await CertificateWorld.start(t);
  await world.serve();
  world.ca.accounts.clear();
  assert.equal((await world.renew()).Serial, 's1');
  world.ca.accounts.get('key1')!.isDeactivated = true;
  assert.equal((await world.renew()).Serial, 's2');
  assert.equal(world.ca.accounts.size, 2);
});

test('a changed contact updates the account, and a refused one does not stop renewals', async (t) => {
  const world = await CertificateWorld.start(t, { email: 'a@example.com' });
  await world.serve();
  for (const email of ['a@example.com', '', 'b@example.com']) {
    await world.configure({ email });
    await world.after();
    assert.deepEqual(world.ca.accounts.get('key1')?.contact, email ? [`mailto:${email}`] : []);
  }
  world.ca.intercept = ({ step }) =>
    step === 'account' ? problem(400, 'invalidContact') : undefined;
  await world.configure({ email: 'c@example.com' });
  assert.equal((await world.renew()).Serial, 's1');
});

test('corrected EAB and profile settings are retried at once', async (t) => {
  const world = await CertificateWorld.start(t, { profile: 'shrot' });
  world.ca.meta = { externalAccountRequired: true, profiles: { short: '' } };
  await world.serve();
  assert.match((await world.after(DAY)).Message, /--acme-eab-key-id/);
  await world.configure({ eabKeyId: 'one', eabHmacKey: 'c2VjcmV0' });
  assert.match((await world.after()).Message, /no profile shrot \(it offers short\)/);
  await world.configure({ profile: 'short' });
  assert.equal((await world.after()).State, 'valid');
  assert.equal(world.ca.orders[0]?.profile, 'short');
  await world.configure({ eabKeyId: 'two' });
  await world.renew();
  assert.equal(
    [...world.ca.accounts.values()].filter((each) => each.externalAccountBinding).length,
    2,
  );
});

for (const [step, response, message] of [
  ['directory', { status: 200, headers: {}, body: '<html>' }, /check --acme-directory/],
  ['new-order', reply({}, { location: 'http://ca.invalid/order/0' }), /instead of an HTTPS URL/],
  ['new-order', problem(400, 'badNonce'), /badNonce/],
  [
    'new-order',
    problem(400, 'rejectedIdentifier', `a\n\x1b[1mb${'c'.repeat(9_000)}`),
    /^\P{C}{500,700}$/u,
  ],
  [
    'authorization',
    reply({ status: 'pending', challenges: [null, { type: 'http-01', token: 'a b' }] }),
    /no usable HTTP-01/,
  ],
  ['finalize', reply(null), /the order failed/],
  ['certificate', reply({ host: 'other.example.com' }), /unusable certificate/],
] as const) {
  test(`a bad response to ${step} is reported as ${message}`, async (t) => {
    const world = await CertificateWorld.start(t);
    world.ca.intercept = (request) => (request.step === step ? response : undefined);
    assert.equal((await world.serve()).State, 'failing');
    assert.match(world.status().Message, message);
  });
}

for (const [cause, response] of [
  ['in processing', reply({ status: 'processing' }, { 'retry-after': '3600' })],
  ['with HTTP 500', problem(500, 'serverInternal')],
  ['with timeouts', 'hang'],
] as const) {
  test(`an order that is stuck ${cause} is replaced within a day`, async (t) => {
    const world = await CertificateWorld.start(t);
    world.ca.intercept = ({ step }) =>
      step === 'order' && world.ca.orders.length === 1 ? response : undefined;
    await world.serve();
    assert.equal((await world.after(DAY)).Serial, 's1');
  });
}

for (const [step, stale] of [
  ['authorization', problem(404, 'malformed')],
  ['finalize', problem(404, 'malformed')],
  ['certificate', problem(404, 'malformed')],
  ['order', reply({ status: 'ready' })],
] as const) {
  test(`a lagging replica's response to ${step} does not discard the order`, async (t) => {
    const world = await CertificateWorld.start(t);
    // The second read of an order follows its finalization.
    const nth = step === 'order' ? 2 : 1;
    world.ca.intercept = (request) =>
      request.step === step && world.ca.count(step) === nth ? stale : undefined;
    assert.equal((await world.serve()).Serial, 's0');
  });
}

test('an unreadable order list does not block the host', async (t) => {
  const world = await CertificateWorld.start(t);
  world.ca.intercept = ({ host }) => (host ? problem(500, 'serverInternal') : undefined);
  await world.serve();
  world.ca.intercept = ({ step }) => (step === 'orders' ? 'hang' : undefined);
  assert.equal((await world.after(MINUTE)).State, 'valid');
});

test('an invalid order without authorizations is reported with its own error', async (t) => {
  const world = await CertificateWorld.start(t);
  const order = { status: 'invalid', error: { detail: 'denied by policy' } };
  world.ca.intercept = ({ step }) =>
    /order$/.test(step) ? reply(order, { location: 'https://ca.invalid/order/0' }) : undefined;
  assert.match((await world.serve()).Message, /the order failed: denied by policy/);
});
