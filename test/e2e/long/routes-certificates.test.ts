// @covers manager/edge/certificates manager/nodes/dispatcher/routes

import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { after, before, type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { VERSION } from '../../../common/base/version.ts';
import { checkoutOf, noHistory } from '../../compat/checkout.ts';
import { issue, pemFor } from '../../support/route-secrets.ts';
import { CLIENT_ADDRESS, converges, image, Lab, lines, noLab } from '../lab.ts';
import { type Pebble, startPebble } from '../pebble.ts';
import { installOn, joinArgs, waitUntilReady } from '../upgrade-steps.ts';

/** One swarm, upgraded from 0.3.0. Each test continues where the one before ended. */
const RELEASE = '372e0c89';
const skip = noLab ?? noHistory(RELEASE);
const CLIENT = fileURLToPath(new URL('./verifying-client.ts', import.meta.url));
const [ACME, INTERNAL, SHARED, LEAVING, PLAIN] = [
  'acme.example.com',
  'internal.test',
  'shared.example.com',
  'leaving.example.com',
  'plain.example.com',
];

let lab: Lab;
let pebble: Pebble;
let caFile: string;

const swarmctl = (...args: string[]) => lab.swarmctl(lab.manager, ...args);
const tryRoute = (route: string) =>
  lab.trySwarmctl(lab.manager, 'service', 'update', '--route-add', route, 'web');
const certificates = (format: string, ...flags: string[]) =>
  swarmctl('cert', 'ls', '--format', format, ...flags);
const field = (host: string, name: string) => certificates(`{{.${name}}}`, '-f', `host=${host}`);

before(async () => {
  if (skip) return;
  lab = await Lab.up({ managers: 3, workers: 0, swarm: false, checkout: checkoutOf(RELEASE) });
  // A daemon that starts slowly on a busy machine must not be marked down.
  await swarmctl(
    'init',
    '--advertise-addr',
    lab.address(lab.manager),
    '--dispatcher-heartbeat',
    '20s',
  );
  for (const host of lab.hosts.slice(1))
    await lab.swarmctl(host, ...(await joinArgs(lab, host, 'manager', lab.manager)));
  pebble = await startPebble(lab);
  await swarmctl(
    ...['route', 'config', '--acme-directory', pebble.directory, '--acme-agree-terms'],
    ...['--acme-ca', pebble.caFile, '--acme-profile', 'long', '--acme-eab-key-id', 'lab'],
    ...['--acme-eab-hmac-key-file', pebble.hmacKeyFile],
  );
  await pebble.setAddress(ACME, lab.address(lab.manager));
  for (const host of [LEAVING, PLAIN]) await pebble.setAddress(host, CLIENT_ADDRESS);
  const issuer = await issue('company', { isCa: true });
  for (const host of [SHARED, LEAVING, '*.corp.test']) {
    const pem = (await pemFor(host, { issuer })) + issuer.cert;
    const name = /\w+/.exec(host)?.[0] ?? '';
    await lab.tryExecWith(pem, lab.manager, 'swarmctl', 'secret', 'create', name, '-');
  }
  const create = (name: string, ...routes: string[]) =>
    swarmctl(
      ...['service', 'create', '--name', name, ...routes.flatMap((route) => ['--route', route])],
      image('whoami'),
    );
  await create('api', `${SHARED}/api:80,cert=shared`);
  await create(
    'web',
    ...[ACME, INTERNAL, SHARED].map((host) => `${host}:80`),
    ...[`${LEAVING}:80,cert=leaving`, `${PLAIN}:80,tls=off`, '*.corp.test:80,cert=corp'],
  );
  await swarmctl('service', 'update', '-d', '--route-add', `${LEAVING}:80`, 'web');
  await converges(async () => assert.equal(await field(LEAVING, 'State'), 'failing'));
  caFile = lab.file(lab.manager, 'run/roots.pem');
  const roots = [issuer.cert, await readFile(pebble.rootFile), await swarmctl('cert', 'root')];
  await writeFile(caFile, roots.join('\n'));
});
after(async () => {
  await pebble?.stop();
  await lab?.down();
});

/** Resolves with a function that waits for `count` certificates per URL and node, and allows no other outcome. */
async function watch(t: TestContext, ...urls: string[]) {
  const addresses = lab.hosts.map((host) => lab.address(host));
  const command = [process.execPath, '--import', 'tsx', CLIENT, caFile, addresses.join()];
  const client = lab.talkAsClient(...command, ...urls);
  t.after(() => client.end());
  const reach = async (count: number): Promise<void> => {
    const expected = count * urls.length * addresses.length;
    await converges(async () => assert.ok(lines(client.output).length >= expected, client.output));
    const outcomes = lines(client.output);
    assert.deepEqual(
      outcomes.filter((line) => line.split(' ')[2] !== '200'),
      [],
    );
    assert.equal(outcomes.length, expected, client.output);
  };
  await reach(1);
  return reach;
}

test('an upgrade keeps every certificate, orders none again and fails no request', {
  skip,
}, async (t) => {
  const hosts = [ACME, INTERNAL, SHARED, LEAVING, 'a.corp.test'];
  const reach = await watch(t, ...hosts.map((host) => `https://${host}/`), `http://${PLAIN}/`);
  const serials = () => Promise.all([ACME, INTERNAL, SHARED].map((host) => field(host, 'Serial')));
  const before = await serials();
  for (const host of lab.hosts.toReversed()) {
    await installOn(lab, host);
    const format = ['-f', '{{.Description.Engine.EngineVersion}}', host];
    await converges(async () =>
      assert.equal(await swarmctl('node', 'inspect', ...format), VERSION),
    );
    await waitUntilReady(lab);
  }
  // In 0.3.0, the next update ended the certificate of a host whose order fails.
  await swarmctl('service', 'update', '--label-add', 'upgraded=yes', 'web');
  await swarmctl('secret', 'rm', 'leaving');
  assert.deepEqual(await serials(), before);
  assert.equal(pebble.count(/Issued certificate/), 1);
  assert.match(await swarmctl('cert', 'ls', '-f', `host=${LEAVING}`), /secret leaving is served/);
  await reach(1);
});

test('a host keeps its certificate after the service and the secret that it came from', {
  skip,
}, async (t) => {
  const reach = await watch(t, `https://${SHARED}/`, 'https://new.corp.test/');
  await swarmctl('service', 'rm', 'api');
  await swarmctl('secret', 'rm', 'shared');
  assert.equal((await tryRoute('new.corp.test:80')).code, 0);
  assert.match(await field(SHARED, 'Message'), /no route names it/);
  await reach(1);
});

test("a secret's certificate is served until ACME has issued", { skip }, async (t) => {
  const reach = await watch(t, `https://${SHARED}/`);
  await pebble.setAddress(SHARED, CLIENT_ADDRESS);
  const { code, stderr } = await tryRoute(`${SHARED}:80,tls=acme`);
  assert.equal(code, 0, stderr);
  assert.match(stderr, /WARNING: route shared.*connection refused.*secret shared is served/);
  t.diagnostic((await lab.trySwarmctl(lab.manager, 'why', SHARED)).stdout);
  await reach(1);
  await pebble.setAddress(SHARED, lab.address(lab.manager));
  await swarmctl('cert', 'renew', SHARED);
  await reach(2);
});

test('dropping tls=off redirects only to a certificate, and adding it keeps HTTPS', {
  skip,
}, async (t) => {
  const reach = await watch(t, `http://${PLAIN}/`);
  const { code, stderr } = await tryRoute(`${PLAIN}:80,hsts`);
  assert.equal(code, 1);
  assert.match(stderr, /route plain.* is failing.*plain HTTP is served/);
  t.diagnostic(await swarmctl('route', 'ls'));
  await reach(1);
  await pebble.setAddress(PLAIN, lab.address(lab.manager));
  await swarmctl('cert', 'renew', PLAIN);
  await reach(2);
  const reachSecurely = await watch(t, `https://${PLAIN}/`);
  assert.equal((await tryRoute(`${PLAIN}:80,tls=off`)).code, 0);
  await reach(3);
  await reachSecurely(1);
  t.diagnostic(await swarmctl('cert', 'ls'));
});
