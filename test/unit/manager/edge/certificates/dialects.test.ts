import assert from 'node:assert/strict';
import { test } from 'node:test';
import { reply } from '../../../../support/fake-acme.ts';
import { CertificateWorld, HOST, MINUTE } from './certificate-world.ts';

for (const dialect of ['zerossl', 'boulder', 'step-ca'] as const) {
  test(`${dialect}: a slow validation takes one order and no failure`, async (t) => {
    const world = await CertificateWorld.start(t);
    Object.assign(world.ca, { dialect, validationMs: 30_000 });
    await world.serve();
    for (let i = 0; i < 40; i++) assert.notEqual((await world.after(1_000)).State, 'failing');
    assert.deepEqual([world.status().Serial, world.ca.count('challenge')], ['s0', 1]);
  });

  test(`${dialect}: the next leader completes a validation in progress`, async (t) => {
    const world = await CertificateWorld.start(t);
    Object.assign(world.ca, { dialect, validationMs: 10_000 });
    await world.serve();
    await world.failover();
    assert.equal((await world.after(20_000)).Serial, 's0');
  });

  test(`${dialect}: a failed validation names its cause, and \`cert renew\` retries it`, async (t) => {
    const world = await CertificateWorld.start(t);
    Object.assign(world.ca, { dialect, validationMs: 30_000 });
    world.ca.wrongDns.add(HOST);
    await world.serve();
    await world.clock.until(() => world.status().State === 'failing', 3 * MINUTE, 1_000);
    assert.match(world.status().Message, /connection refused.*A and AAAA/);
    world.ca.wrongDns.clear();
    await world.renew();
    assert.equal((await world.after(MINUTE)).State, 'valid');
  });
}

test("a day's Retry-After on an order in processing blocks neither polls nor `cert renew`", async (t) => {
  const world = await CertificateWorld.start(t);
  world.ca.intercept = ({ step }) =>
    step === 'order' ? reply({ status: 'processing' }, { 'retry-after': '86400' }) : undefined;
  await world.serve();
  await world.clock.until(() => world.status().State === 'failing', 3 * MINUTE, 1_000);
  world.ca.intercept = () => undefined;
  assert.equal((await world.renew()).Serial, 's0');
});
