import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { systemClock } from '../../../../common/async/clock.ts';
import { routeSettingsOf } from '../../../../manager/index.ts';
import { HostCertificate } from '../../../../proto/gen/swarm/routes.ts';
import { tempDir } from '../../../support/cleanup.ts';
import { BCRYPT_HASH, issue } from '../../../support/route-secrets.ts';
import { testLog } from '../audit/log.ts';
import { testCluster } from '../cluster-api/cluster.ts';
import { inStack, serviceSpec } from './access/world.ts';
import { apiBench } from './bench.ts';
import { addRoutes, swarmctlAt, upgradeNodes } from './route-fixture.ts';

const PATH = '/routes/config';
const DIRECTORY = 'https://127.0.0.1:1/dir';
const HMAC_KEY = 'secretHMACkey-_0';

async function setUp(t: TestContext) {
  const { audit } = await testLog(t);
  const { manager, socketPath } = await testCluster(t, systemClock, {
    manager: audit,
    worker: audit,
  });
  await upgradeNodes(manager);
  const config = (flags: string, stdin?: string) =>
    swarmctlAt(socketPath)(`route config -d ${flags}`.trim(), stdin);
  return { manager, config, stored: () => manager.control.store.view(routeSettingsOf) };
}

test('a change keeps the other settings and the internal CA; lists match in any spelling', async (t) => {
  const { manager, config, stored } = await setUp(t);
  const root = (await manager.call('GET', '/certificates/root')).json.PEM;
  assert.match(root, /BEGIN CERTIFICATE/);
  await config(
    '--trusted-proxy-add 10.1.2.3/8,FD00::1 --proxy-protocol --constraint-add node.role\t==\tworker',
  );
  await config('--http-port 8080');
  assert.match(
    (await config('')).stdout,
    /node.role==worker\n.* 8080\n.* 443\n.* 10.0.0.0\/8, fd00::1\/128\n.* on\n/,
  );
  const removal = '--trusted-proxy-rm 10.9.9.9/8,fd00:0::1 --constraint-rm node.role==\tworker';
  assert.match((await config(removal)).stderr, /PROXY protocol requires trusted proxies/);
  await config(`${removal} --proxy-protocol=false`);
  assert.deepEqual([stored().trustedProxies, stored().constraints], [[], []]);
  assert.match((await config(removal)).stderr, /no such constraint/);
  assert.equal((await manager.call('GET', '/certificates/root')).json.PEM, root);
});

test('a new directory drops the agreement and the EAB; posting the settings back keeps them', async (t) => {
  const { manager, config, stored } = await setUp(t);
  await config(
    `--acme-directory ${DIRECTORY} --acme-agree-terms --acme-eab-key-id id --acme-eab-hmac-key-file -`,
    `\ufeff${HMAC_KEY}\r\n`,
  );
  assert.equal(
    (await manager.call('POST', PATH, (await manager.call('GET', PATH)).json)).status,
    200,
  );
  assert.deepEqual([stored().termsAgreed, stored().eabHmacKey], [true, HMAC_KEY]);
  assert.match((await config('--acme-eab-key-id other')).stderr, /both a key ID and an HMAC key/);
  assert.match(
    (await config(`--acme-directory ${DIRECTORY}2`)).stderr,
    /--acme-agree-terms\n.*binding .* was removed/,
  );
  assert.deepEqual([stored().termsAgreed, stored().eabKeyId, stored().eabHmacKey], [false, '', '']);
});

test('a CA file may be UTF-16 with CRLF; an unreadable file or a wrong port names the cause', async (t) => {
  const { config, stored } = await setUp(t);
  const file = join(await tempDir(t), 'ca.pem');
  assert.match((await config(`--acme-ca ${file}`)).stderr, /^cannot read .*no such file/);
  assert.match((await config('--http-port 0')).stderr, /^port must be a number from 1 to 65535/);
  const { cert } = await issue('ca.test');
  await writeFile(file, `\ufeff${cert.replaceAll('\n', '\r\n')}`, 'utf16le');
  await config(`--acme-ca ${file}`);
  assert.equal(stored().caPem, cert);
});

test('a published port or no entry node is a warning, and with routes an error', async (t) => {
  const { manager, config } = await setUp(t);
  const EndpointSpec = { Ports: [{ TargetPort: 80, PublishedPort: 8080 }] };
  await manager.call('POST', '/services/create', { ...serviceSpec('a', 'web'), EndpointSpec });
  const cases = [
    ['--http-port 8080', /8080\/tcp is published by service a_web/],
    ['--constraint-add node.labels.entry==yes', /no node satisfies/],
  ] as const;
  for (const expected of [0, 1]) {
    if (expected) await addRoutes(manager, 'a', 'shop.test:80');
    for (const [flags, message] of cases) {
      const { code, stderr } = await config(flags);
      assert.match(stderr, message);
      assert.equal(code, expected);
      await manager.call('POST', PATH, { HTTPPort: 80, Constraints: [] });
    }
  }
});

test('the last entry node keeps its label', async (t) => {
  const { manager, config } = await setUp(t);
  const label = async (Labels: Record<string, string>) => {
    const [{ ID, Version, Spec }] = (await manager.call('GET', '/nodes')).json;
    return manager.call('POST', `/nodes/${ID}/update?version=${Version.Index}`, {
      ...Spec,
      Labels,
    });
  };
  await label({ entry: 'yes' });
  await config('--constraint-add node.labels.entry==yes');
  await addRoutes(manager, 'a', 'shop.test:80');
  assert.match((await label({})).json.message, /is the last entry node/);
  assert.equal((await label({ entry: 'yes', other: '1' })).status, 200);
});

test('with the override, routes and a service share a port until one of them leaves it', async (t) => {
  const { manager, config } = await setUp(t);
  const publish = (name: string, PublishedPort: number) =>
    manager.call('POST', '/services/create', {
      ...serviceSpec('edge', name),
      EndpointSpec: { Ports: [{ TargetPort: 80, PublishedPort }] },
    });
  await publish('http', 80);
  await config('--http-port 9080');
  await addRoutes(manager, 'a', 'shop.test:80');
  assert.match((await config('--http-port 80')).stderr, /edge_http\n.*--override-published-ports/);
  const { code, stdout, stderr } = await config('--http-port 80 --override-published-ports');
  assert.equal(code, 0);
  assert.match(stdout, /Published ports: +overridden/);
  assert.match(stderr, /edge_http gets no new connections to port 80 /);
  assert.match(
    (await publish('https', 443)).json.Warnings.join(),
    /no new connections to port 443/,
  );
  assert.equal((await config('--override-published-ports=false')).code, 1);
  for (const name of ['http', 'https']) await manager.call('DELETE', `/services/edge_${name}`);
  assert.equal((await config('--override-published-ports=false')).code, 0);
  assert.match((await publish('http', 80)).text, /cannot publish/);
});

test('invalid and extreme values, and older managers, are refused and store nothing', async () => {
  const bench = await apiBench();
  assert.match((await bench.call('POST', PATH, { HTTPPort: 81 })).text, /feature level 3/);
  await upgradeNodes(bench);
  const texts = ['a'.repeat(40_000), 'a\nb', '\ud800', 1, [], {}];
  const lists = (valid: string) => [
    valid,
    [''],
    Array(300).fill(valid),
    ...texts.map((text) => [text]),
  ];
  const values = {
    HTTPPort: [0, -1, 443, 65_536, 2 ** 32 + 80, 1.5, '80'],
    Constraints: [...lists('node.id!=a'), ['node.lables.a==b']],
    TrustedProxies: [...lists('10.0.0.1'), ['10.0.0.0/33']],
    ProxyProtocol: [true, 'false'],
    MaxHeaderBytes: [-1, 64, 131_073, 2 ** 32 + 65_536, 1.5, '64k'],
    KeepAliveSeconds: [-1, 7_201, 2 ** 32 + 60, 1.5, '60'],
    ACMEDirectory: [...texts, 'http://127.0.0.1/', 'https://a:b@127.0.0.1/'],
    ACMEEmail: [...texts, 'a@a.test,b@a.test'],
    ACMECA: [...texts, '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----'],
    ACMEProfile: texts,
    ACMEEABKeyID: texts,
    ACMEEABHMACKey: texts,
    HTTPPorts: [81],
  };
  const eab = { ACMEEABKeyID: 'id', ACMEEABHMACKey: HMAC_KEY };
  for (const [key, all] of Object.entries(values)) {
    for (const [index, value] of all.entries())
      assert.equal(
        (await bench.call('POST', PATH, { ...eab, [key]: value })).status,
        400,
        `${key} ${index}`,
      );
  }
  assert.equal(
    bench.control.store.view((tx) => tx.count('routeConfig')),
    0,
  );
});

test('not even an admin reads a key or a password hash in responses, events or audit records', async (t) => {
  const { manager } = await setUp(t);
  const { cert, key } = await issue('own.test');
  for (const [Name, data] of Object.entries({ a_tls: cert + key, a_users: `ann:${BCRYPT_HASH}` }))
    await manager.call('POST', '/secrets/create', { Name, Labels: inStack('a'), Data: btoa(data) });
  await addRoutes(manager, 'a', 'own.test:80,cert=a_tls,basic-auth=a_users shop.test:80');
  const issued = { pair: { chainPem: cert, keyPem: key }, serial: '1f', source: 'internal' };
  await manager.control.store.update((tx) =>
    tx.create(
      'certificate',
      HostCertificate.fromPartial({ id: 'shop.test', issued, order: { keyPem: key } }),
    ),
  );
  const bodies = [
    { ACMEEABKeyID: 'id', ACMEEABHMACKey: HMAC_KEY, ACMECA: key + cert, HTTPPort: 81 },
    { ACMEEABHMACKey: `${HMAC_KEY} !` },
    { ACMEEABHMACKey: [HMAC_KEY] },
    { ACMEDirectory: `https://a:${HMAC_KEY}@127.0.0.1/` },
  ];
  let seen = '';
  for (const body of bodies) seen += (await manager.call('POST', PATH, body)).text;
  const paths = [
    PATH,
    '/routes?nodes=1',
    '/certificates',
    '/certificates/root',
    '/services',
    '/findings',
    '/audit',
  ];
  for (const path of paths) seen += (await manager.call('GET', path)).text;
  seen += (await manager.call('GET', `/events?since=1&until=${Date.now() / 1_000}`)).text;
  for (const expected of [
    '"Action":"issue"',
    '"Action":"configure"',
    'HTTPPort 81, ACMECA',
    '"Source":"a_tls"',
  ])
    assert.ok(seen.includes(expected), expected);
  for (const secret of ['PRIVATE KEY', key.split('\n')[2] ?? '', HMAC_KEY, BCRYPT_HASH])
    assert.ok(!seen.includes(secret), secret);
});

test('concurrent changes of a list all take effect, and a stale version is refused', async (t) => {
  const { manager, config, stored } = await setUp(t);
  const stale = (await manager.call('GET', PATH)).json;
  const ranges = ['10.1.0.0/16', '10.2.0.0/16', '10.3.0.0/16'];
  await Promise.all(ranges.map((range) => config(`--trusted-proxy-add ${range}`)));
  assert.deepEqual(stored().trustedProxies.toSorted(), ranges);
  assert.match((await manager.call('POST', PATH, stale)).text, /out of sequence/);
});
