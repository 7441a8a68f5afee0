import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseRoute } from '../../../../../common/edge/routes/parse.ts';
import { hostViolations } from '../../../../../manager/admission/routes/hosts.ts';
import { hostCertificateFinding } from '../../../../../manager/health/findings/routes/route-findings.ts';
import { routesOfHost } from '../../../../../manager/model/routes/hosts.ts';
import { redirectFault } from '../../../../../manager/model/routes/status.ts';
import { seededRandom } from '../../../../support/seeded-random.ts';
import { DAY, HOST, MINUTE } from './certificate-world.ts';
import { hostWorld } from './host-world.ts';

const API = `${HOST}/api:80`;
const ROOT = `${HOST}:80`;

for (const [event, changes] of [
  ['is removed', [{ a_api: '' }]],
  ['loses that route', [{ a_api: 'other.test:80' }]],
  ['gives it tls=off', [{ a_api: `${API},tls=off` }]],
  ['is renamed', [{ a_next: API }, { a_api: '' }]],
  ['hands the host over', [{ b_web: '' }, { c_api: API, a_api: '' }]],
] as [string, Record<string, string>[]][]) {
  test(`a host keeps its secret's certificate when the service that named it ${event}`, async (t) => {
    const { world, history, change, secret } = await hostWorld(t);
    await secret('tls');
    await change({ a_api: `${API},cert=tls`, b_web: ROOT });
    for (const services of changes) await change(services);
    await world.store.update((tx) => tx.remove('secret', 'tls'));
    await world.failover();
    const { TLS, Source, State, IsKept } = await world.after(DAY);
    assert.deepEqual([TLS, Source, State, IsKept], ['secret', 'tls', 'valid', true]);
    assert.deepEqual([history, world.ca.requests], [['tls'], []]);
  });
}

test('a host keeps tls=acme against its default, until the route that named it drops it', async (t) => {
  const { history, change } = await hostWorld(t, 'a.test');
  await change({ a_api: 'a.test/api:80,tls=acme', b_web: 'a.test:80' });
  await change({ a_api: '' });
  assert.deepEqual(history, ['none', 'acme']);
  await change({ b_web: 'a.test:80,tls=acme' });
  await change({ b_web: 'a.test:80' });
  assert.deepEqual(history, ['none', 'acme', 'internal']);
});

test('a stack that drops cert= does not move another stack to the internal CA', async (t) => {
  const { history, change, secret } = await hostWorld(t, 'a.test');
  await secret('tls');
  await change({ a_api: 'a.test/api:80,cert=tls', b_web: 'a.test:80' });
  await change({ a_api: 'a.test/api:80' });
  assert.deepEqual(history, ['tls']);
});

test('a kept certificate warns before it expires, and survives a failed attempt to replace it', async (t) => {
  const { world, history, change, secret } = await hostWorld(t, 'a.test');
  await secret('tls', { to: 100 * DAY });
  await change({ a_api: 'a.test/api:80,cert=tls', b_web: 'a.test:80' });
  await change({ a_api: '' }, 80 * DAY);
  const finding = world.store.view((tx) =>
    hostCertificateFinding(tx, world.status('a.test'), { type: 'host', id: '', name: '' }),
  );
  assert.equal(finding?.kind, 'certificate-expiring');
  assert.match(finding.advice, /cert=SECRET, or set tls=acme/);
  await assert.rejects(world.control.renewCertificate({ host: 'a.test' }), /no route names/);
  world.ca.wrongDns.add('a.test');
  for (const options of [',tls=acme', '', ',tls=off', ''])
    await change({ b_web: `a.test:80${options}` });
  world.ca.wrongDns.clear();
  await change({ b_web: 'a.test:80,tls=acme' }, 2 * MINUTE);
  assert.deepEqual(history, ['tls', 'acme']);
});

for (const [stack, expected] of [
  ['', ['tls', 'tls.v3']],
  ['b', ['tls', 'tls.v3']],
  ['a', ['tls']],
] as const) {
  test(`a kept secret of ${stack || 'the admins'} is rotated to ${expected.at(-1)} on the host of b`, async (t) => {
    const { history, change, secret } = await hostWorld(t);
    await secret('tls', { stack });
    await change({ a_api: `${API},cert=tls`, b_web: ROOT });
    await change({ a_api: '' });
    await secret('tls.v2', { stack, subject: 'other.example.com' });
    await secret('tls.v3', { stack });
    assert.deepEqual(history, expected);
  });
}

for (const isImmediate of [false, true]) {
  test(`an unrelated owner inherits no key${isImmediate ? ', even before the record is released' : ''}`, async (t) => {
    const { world, history, change, secret, write } = await hostWorld(t);
    world.ca.wrongDns.add(HOST);
    await secret('tls');
    await change({ a_web: `${ROOT},cert=tls` });
    if (!isImmediate) await change({ a_web: '' });
    await world.store.update((tx) => {
      if (isImmediate) write(tx, 'a_web', '');
      write(tx, 'b_web', ROOT);
    });
    assert.equal((await world.after()).TLS, 'acme');
    assert.deepEqual(history, ['tls', 'none']);
    const record = world.store.view((tx) => tx.get('certificate', HOST));
    assert.doesNotMatch(JSON.stringify(record), /PRIVATE KEY/);
  });
}

test('a secret is served through failed orders and later updates, until ACME has issued', async (t) => {
  const { world, history, change, secret } = await hostWorld(t);
  await secret('old');
  await change({ a_web: `${ROOT},tls=internal` });
  await change({ a_web: `${ROOT},cert=old` });
  world.ca.wrongDns.add(HOST);
  for (const options of ['', ',sticky', ',hsts']) await change({ a_web: ROOT + options });
  await world.store.update((tx) => tx.remove('secret', 'old'));
  const { State, ServedSource, Message } = await world.after();
  assert.deepEqual([State, ServedSource], ['failing', 'old']);
  assert.match(Message, /connection refused.*secret old is served/);
  world.ca.wrongDns.clear();
  await world.renew();
  assert.deepEqual(history, ['none', 'internal', 'old', 'acme']);
});

test('an expired certificate displaces no valid one', async (t) => {
  const { world, history, change, secret } = await hostWorld(t);
  await secret('short', { to: DAY });
  await secret('long');
  await change({ a_web: ROOT }, 2 * DAY);
  await change({ a_web: `${ROOT},cert=short` });
  assert.match(world.status().Message, /secret short must be replaced.*expired/);
  await change({ a_web: `${ROOT},cert=long` }, 100 * DAY);
  world.ca.wrongDns.add(HOST);
  await change({ a_web: ROOT });
  assert.deepEqual(history, ['none', 'acme', 'long']);
});

test('a route that drops tls=off redirects only after its certificate is served', async (t) => {
  const { world, change, table, served } = await hostWorld(t);
  const options = () => table()?.routes.map(({ route }) => [route?.tls, route?.hstsSeconds]);
  const fault = () =>
    world.store.view((tx) => redirectFault(tx, routesOfHost(tx, HOST)[0]!, world.status()));
  await change({ a_web: `${ROOT},tls=off` });
  world.ca.wrongDns.add(HOST);
  await change({ a_web: `${ROOT},hsts=1m ${API}` });
  await world.failover();
  await change({ a_web: `${ROOT},hsts=2m ${API}` });
  assert.deepEqual(options(), Array(2).fill(['off', 0]));
  assert.equal(table()?.answersChallenges, true);
  assert.match(world.status().Message, /connection refused.*plain HTTP/);
  world.ca.wrongDns.clear();
  await world.clock.until(() => served() === 'acme', 2 * MINUTE, 100);
  assert.deepEqual([options()?.[0], fault()?.isPending], [['off', 0], true]);
  await world.after();
  assert.deepEqual([options()?.[0], fault()], [['acme', 120], undefined]);
});

test('a new host never serves plain HTTP', async (t) => {
  const { world, change, table } = await hostWorld(t);
  world.ca.wrongDns.add(HOST);
  await change({ a_web: `${ROOT},tls=off` });
  await change({ a_web: '' });
  await change({ a_web: ROOT });
  assert.equal(table()?.routes[0]?.route?.tls, 'acme');
});

test('with tls=off, HTTPS clients get the last certificate until it expires', async (t) => {
  const { world, history, change } = await hostWorld(t);
  await change({ a_web: ROOT });
  await change({ a_web: `${ROOT},tls=off` }, 89 * DAY);
  assert.deepEqual([world.status().TLS, history], ['off', ['none', 'acme']]);
  assert.equal(await world.after(2 * DAY), undefined);
  assert.deepEqual([history.at(-1), world.ca.orders.length], ['none', 1]);
});

for (const [host, wildcardStays, expected] of [
  ['a.corp.test', true, ['star']],
  ['a.corp.test', false, ['star']],
  [HOST, true, ['star', 'acme']],
  [HOST, false, ['star', 'acme']],
] as const) {
  test(`${host} starts with the certificate of a wildcard that ${wildcardStays ? 'stays' : 'it replaces'}`, async (t) => {
    const { history, change, secret } = await hostWorld(t, host);
    const wildcard = host.replace(/^\w+/, '*');
    await secret('star', { subject: wildcard });
    await change({ a_web: `${wildcard}:80,cert=star` });
    await change({ a_web: `${wildcardStays ? `${wildcard}:80,cert=star` : ''} ${host}:80` });
    assert.deepEqual(history, expected);
  });
}

test("a host that bridges with its wildcard's secret follows the rotation", async (t) => {
  const { world, history, change, secret } = await hostWorld(t);
  world.ca.wrongDns.add(HOST);
  await secret('star', { subject: '*.example.com' });
  await change({ a_web: '*.example.com:80,cert=star' });
  await change({ a_web: `*.example.com:80,cert=star ${ROOT}` });
  await secret('star.v2', { subject: '*.example.com' });
  assert.deepEqual(history, ['star', 'star.v2']);
});

test('only a route that the host already has can move it to the internal CA', async (t) => {
  const { world, change } = await hostWorld(t);
  await change({ a_web: ROOT });
  const refusals = (...labels: string[]) =>
    world.store.view((tx) => {
      const service = tx.get('service', 'a_web')!;
      const routes = labels.map((label) => ({ route: parseRoute(label), service }));
      return [...hostViolations(tx, HOST, routes)].map(({ error }) => error.message).join();
    });
  assert.match(refusals(ROOT, `${API},tls=internal`), /would replace the certificate of route/);
  assert.equal(refusals(`${ROOT},tls=internal`, API), '');
});

test('a wildcard presents the certificate of the host that it replaces, until it has its own', async (t) => {
  const { history, change } = await hostWorld(t, '*.corp.test');
  await change({ a_web: 'a.corp.test:80' });
  await change({ a_web: '*.corp.test:80' });
  assert.deepEqual(history, ['internal']);
});

test('a host under a plain wildcard redirects only once it has a certificate', async (t) => {
  const { world, change, table } = await hostWorld(t);
  world.ca.wrongDns.add(HOST);
  await change({ a_all: '*.example.com:80,tls=off' });
  await change({ a_web: ROOT });
  assert.equal(table()?.routes[0]?.route?.tls, 'off');
});

test('nothing new is stored beside an older manager, and its upgrade changes no certificate', async (t) => {
  const { world, history, change, secret, level } = await hostWorld(t);
  await level(3);
  await secret('old');
  await change({ a_web: `${ROOT},cert=old`, a_blog: 'blog.example.com:80' });
  world.ca.wrongDns.add(HOST);
  await change({ a_web: ROOT });
  const records = () => world.store.view((tx) => [...tx.all('certificate')]);
  assert.ok(records().every(({ owners, issued }) => owners.length === 0 && !issued?.secret));
  await level(4);
  await change({ a_web: `${ROOT},sticky` });
  assert.deepEqual([history, world.status('blog.example.com').State], [['old'], 'valid']);
  assert.equal(world.ca.orders.filter(({ host }) => host !== HOST).length, 1);
});

test('through drawn changes, only a source that was asked for replaces the certificate', async (t) => {
  const { world, history, change, secret, table } = await hostWorld(t);
  const random = seededRandom(1);
  const pick = <T>(values: readonly T[]): T => values[Math.floor(random.float() * values.length)]!;
  for (const name of ['one', 'two']) await secret(name);
  const sources = { ',cert=one': 'one', ',cert=two': 'two', ',tls=internal': 'internal' };
  const asked: Record<string, string> = { ...sources, ',tls=acme': 'acme', '': 'acme' };
  await change({ a_web: `${ROOT},cert=one` });
  for (let step = 0; step < 300; step++) {
    const option = pick([...Object.keys(asked), ',tls=off']);
    if (pick([true, false])) world.ca.wrongDns.add(HOST);
    else world.ca.wrongDns.clear();
    const seen = history.length;
    await change({ a_web: ROOT + option }, pick([100, 600, 5_000, 10 * MINUTE]));
    if (step % 7 === 0) await world.failover();
    if (step % 11 === 0) await world.configure({ directory: `https://ca${step % 3}.invalid/dir` });
    const successors = history.slice(seen).filter((source) => source !== asked[option]);
    assert.deepEqual(successors, [], `step ${step}: ${option}`);
    assert.ok(table()?.certificate);
  }
});
