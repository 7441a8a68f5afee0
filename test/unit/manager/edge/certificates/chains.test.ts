import 'reflect-metadata';
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  CertificatePolicyExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
} from '@peculiar/x509';
import { checkRouteSecrets } from '../../../../../manager/admission/routes/secrets.ts';
import { hostWarnings } from '../../../../../manager/admission/routes/warnings.ts';
import { hostCertificateFinding } from '../../../../../manager/health/findings/routes/route-findings.ts';
import { routesOf } from '../../../../../manager/model/routes/hosts.ts';
import { certificateFault } from '../../../../../manager/model/routes/status.ts';
import { Secret } from '../../../../../proto/gen/swarm/objects.ts';
import { BCRYPT_HASH, issue, pemFor } from '../../../../support/route-secrets.ts';
import { DAY, HOST } from './certificate-world.ts';
import { hostWorld } from './host-world.ts';

const root = await issue('root', { isCa: true });
const issuer = await issue('intermediate', { issuer: root, isCa: true });
const expired = await issue('upper', { issuer: root, isCa: true, to: 1_000 });
const clientOnly = [new ExtendedKeyUsageExtension([ExtendedKeyUsage.clientAuth])];
const domainValidated = [new CertificatePolicyExtension(['2.23.140.1.2.1'])];
const leaf = await pemFor(HOST, { issuer });

async function chainThrough(options: Parameters<typeof issue>[1]): Promise<string> {
  const intermediate = await issue('other', { issuer: root, isCa: true, ...options });
  return (await pemFor(HOST, { issuer: intermediate })) + intermediate.cert;
}

async function start(t: TestContext) {
  const { world, write, change, table } = await hostWorld(t);
  await world.after(DAY);
  const store = (name: string, data: string | Buffer) =>
    world.store.update((tx) => {
      const spec = { annotations: { name }, data: Buffer.from(data) };
      tx.create('secret', Secret.fromPartial({ id: name, spec }));
    });
  /** Returns the warnings. */
  const admit = (option: string): string[] => {
    const tx = world.store.draft();
    const held = routesOf(tx.get('service', 'a_web')?.spec);
    write(tx, 'a_web', `${HOST}:80,${option}`);
    const spec = tx.get('service', 'a_web')!.spec!;
    checkRouteSecrets(tx, spec, held, world.clock.now());
    return hostWarnings(tx, spec);
  };
  return { world, change, table, store, admit };
}

test('a chain that clients will refuse is refused, and a doubtful one gets a warning', async (t) => {
  const { store, admit } = await start(t);
  const publicLeaf = await pemFor(HOST, { issuer, extensions: domainValidated });
  const pkcs12 = Buffer.from('308204100201033082', 'hex');
  const cases: [data: string | Buffer, error?: RegExp | undefined, warning?: RegExp][] = [
    [await pemFor(HOST)],
    [issuer.cert + leaf],
    [root.cert + leaf + issuer.cert],
    [(await pemFor(HOST, { issuer: root })) + root.cert],
    [Buffer.from(`\uFEFF${leaf}${issuer.cert}`.replaceAll('\n', '\r\n'), 'utf16le')],
    [Buffer.concat([Buffer.from(leaf), Buffer.from(issuer.cert, 'utf16le').swap16()])],
    [leaf, undefined, /may lack an intermediate/],
    [leaf + root.cert, undefined, /may lack an intermediate/],
    [leaf + (await issue('intermediate', { isCa: true })).cert, undefined, /may lack/],
    [publicLeaf + issuer.cert, undefined, /may lack an intermediate/],
    [publicLeaf, /lacks the CA's intermediate/],
    [await pemFor(HOST, { extensions: clientOnly }), /lacks serverAuth/],
    [await chainThrough({ extensions: clientOnly }), /lacks serverAuth/],
    [await chainThrough({ isCa: false }), /is not a CA/],
    [await chainThrough({ to: 1_000 }), /intermediate certificate expired/],
    [(await chainThrough({ issuer: expired })) + expired.cert, /intermediate certificate expired/],
    [await chainThrough({ from: 9 * DAY }), /intermediate certificate is not valid before/],
    [Buffer.from(root.cert.replace(/-----.*-----/g, ''), 'base64'), /binary DER/],
    [pkcs12, /PKCS #12/],
  ];
  for (const [index, [data, error, warning = /^$/]] of cases.entries()) {
    await store(`s${index}`, data);
    if (error) assert.throws(() => admit(`cert=s${index}`), error);
    else assert.match(admit(`cert=s${index}`).join(), warning, `case ${index}`);
  }
});

test("a private CA's leaf is refused if the served chain shows that its issuer is an intermediate", async (t) => {
  const { store, admit, change } = await start(t);
  await store('full', leaf + issuer.cert);
  await store('bare', await pemFor(HOST, { issuer }));
  await change({ a_web: `${HOST}:80,cert=full` });
  assert.throws(() => admit('cert=bare'), /lacks the CA's intermediate/);
});

for (const [data, kind] of [
  [leaf, 'certificate-chain'],
  [await pemFor(HOST, { extensions: clientOnly }), 'certificate-failed'],
  [await chainThrough({ to: 1.2 * DAY }), 'certificate-expiring'],
] as const) {
  test(`a stored chain raises ${kind}, and blocks no other change`, async (t) => {
    const { world, store, admit, change } = await start(t);
    await store('tls', data);
    await change({ a_web: `${HOST}:80,cert=tls` });
    const finding = world.store.view((tx) =>
      hostCertificateFinding(tx, world.status(), { type: 'host', id: HOST, name: HOST }),
    );
    assert.deepEqual([finding?.kind, certificateFault(world.status())], [kind, undefined]);
    admit('cert=tls,sticky');
  });
}

test('an htpasswd file in UTF-16 reaches entry nodes as UTF-8', async (t) => {
  const { store, admit, change, table } = await start(t);
  const line = `ann:${BCRYPT_HASH}\r\n`;
  await store('users', Buffer.from(`\uFEFF${line}`, 'utf16le'));
  await store('mixed', Buffer.concat([Buffer.from(line), Buffer.from(`b${line}`, 'utf16le')]));
  admit('basic-auth=users');
  assert.throws(() => admit('basic-auth=mixed'), /line 2 has NUL bytes/);
  await change({ a_web: `${HOST}:80,basic-auth=users` });
  assert.equal(table()?.routes[0]?.htpasswd.trim(), line.trim());
});
