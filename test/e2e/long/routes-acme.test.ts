// @covers manager/edge/certificates swarmctl/commands/cert.ts

import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { after, before, test } from 'node:test';
import type { ApiCertificate } from '../../../common/api/routes.ts';
import { CLIENT_ADDRESS, converges, image, inUrl, Lab, lines, noLab } from '../lab.ts';
import { type Pebble, startPebble } from '../pebble.ts';

/** Certificates from Pebble, on three managers that are all entry nodes. */
const skip = noLab;
/** GETs and POSTs on kept and new connections, until standard input closes. Prints each outcome once. */
const LOAD = `
  const https = require('node:https');
  const [rootFile, name, ...addresses] = process.argv.slice(1);
  const ca = require('node:fs').readFileSync(rootFile);
  const seen = new Set();
  const note = (line) => seen.has(line) || (seen.add(line), console.log(line));
  for (const host of addresses) for (const keepAlive of [true, false]) {
    const agent = new https.Agent({ ca, keepAlive, maxCachedSessions: 0 });
    const send = (n) => https
      .request({ host, agent, headers: { host: name }, path: '/cgi-bin/index.cgi', method: n % 2 ? 'POST' : 'GET' }, (response) => {
        note([response.statusCode, host, response.socket.getPeerCertificate().serialNumber].join(' '));
        response.on('error', (error) => note(String(error))).resume();
      })
      .on('error', (error) => note(String(error)))
      .on('close', () => setTimeout(send, 100, n + 1))
      .end();
    send(0);
  }
  process.stdin.on('end', () => process.exit()).resume();`;

let lab: Lab;
let pebble: Pebble;

before(async () => {
  if (skip) return;
  lab = await Lab.up({ managers: 3, workers: 0 });
  pebble = await startPebble(lab);
});
after(async () => {
  await pebble?.stop();
  await lab?.down();
});

const swarmctl = (...args: string[]) => lab.swarmctl(lab.manager, ...args);
const configure = (...flags: string[]) => swarmctl('route', 'config', ...flags);
const addRoute = (name: string) =>
  swarmctl('service', 'update', '-d', '--route-add', `${name}:80`, 'web');
const orders = () => pebble.count(/Added order/);

function reaches(
  name: string,
  state: ApiCertificate['State'],
  message = /^/,
  via = lab.manager,
): Promise<ApiCertificate> {
  return converges(async () => {
    const list = await lab.exec(
      via,
      'curl',
      '-fsS',
      '--unix-socket',
      '/run/swarm/swarmd.sock',
      'http://d/certificates',
    );
    const certificate = (JSON.parse(list) as ApiCertificate[]).find(({ Host }) => Host === name);
    assert.ok(certificate?.State === state && message.test(certificate.Message), list);
    return certificate;
  });
}

/** Every node serves the stored certificate, with a chain that curl verifies. */
async function isServed(name: string, rootFile = pebble.rootFile): Promise<void> {
  for (const host of lab.hosts) {
    await converges(async () => {
      const { Serial } = await reaches(name, 'valid');
      const target = [
        '--noproxy',
        '*',
        '--resolve',
        `${name}:443:${inUrl(lab.address(host))}`,
        `https://${name}/`,
      ];
      const { code, stdout, stderr } = await lab.client(
        'curl',
        '-fsS',
        '-m',
        '15',
        '--cacert',
        rootFile,
        '-w',
        '%{certs}',
        ...target,
      );
      assert.equal(code, 0, stderr);
      assert.match(stdout, new RegExp(`Serial Number:${Serial}`, 'i'));
    });
  }
}

test('each missing setting is named, and then each name gets one order, through any node', {
  skip,
}, async () => {
  await configure('--acme-directory', pebble.directory, '--acme-profile', 'long');
  const names = lab.hosts.map((host) => `${host}.example.com`);
  for (const host of lab.hosts) await pebble.setAddress(`${host}.example.com`, lab.address(host));
  const routes = names.flatMap((name) => ['--route', `${name}:80`]);
  await swarmctl(
    'service',
    'create',
    '-d',
    '--name',
    'web',
    '--mode',
    'global',
    ...routes,
    image('whoami'),
  );
  const fails = (message: RegExp) => reaches(names[0]!, 'failing', message);
  await fails(/--acme-agree-terms/);
  assert.equal(pebble.count(/GET \/dir|handshake error/), 0);
  await configure('--acme-agree-terms', '--acme-email', 'ops@example.com');
  await fails(/--acme-ca FILE/);
  await configure('--acme-ca', pebble.caFile);
  await fails(/requires external account binding/);
  await configure('--acme-eab-key-id', 'wrong', '--acme-eab-hmac-key-file', pebble.hmacKeyFile);
  await fails(/check the credentials/);
  await configure('--acme-eab-key-id', 'lab', '--acme-eab-hmac-key-file', pebble.hmacKeyFile);
  for (const name of names) await isServed(name);
  assert.deepEqual([orders(), pebble.count(/accounts in memory/)], [3, 1]);
});

test('an order completes although the leader dies in the middle', { skip }, async () => {
  const name = `${'failover'.repeat(7)}.example.com`;
  const leader = await lab.leader(lab.manager);
  const survivor = lab.hosts.find((host) => host !== leader)!;
  const expected = orders() + 1;
  await pebble.setAddress(name, lab.address(survivor));
  // Blocking the leader's probes holds the order before its validation.
  await lab.exec(
    leader,
    'nft',
    'table inet probes { chain out { type filter hook output priority 0; tcp dport 80 drop; }; }',
  );
  await addRoute(name);
  await converges(async () => assert.equal(orders(), expected));
  await lab.verb('kill', leader);
  await reaches(name, 'valid', /^/, survivor);
  await lab.exec(leader, 'nft', 'delete table inet probes');
  await lab.verb('restart', leader);
  await isServed(name);
  assert.equal(orders(), expected);
});

test('a wrong DNS record backs off, and `cert renew` retries once it is corrected', {
  skip,
}, async (t) => {
  const name = 'typo.example.com';
  await pebble.setAddress(name, CLIENT_ADDRESS);
  await addRoute(name);
  const { Message, RenewAt } = await reaches(name, 'failing', /connection refused.*A and AAAA/);
  t.diagnostic(Message);
  assert.ok(RenewAt);
  await pebble.setAddress(name, lab.address(lab.manager));
  await swarmctl('cert', 'renew', name);
  await isServed(name);
});

test('the internal CA serves beside ACME', { skip }, async () => {
  const rootFile = lab.file(lab.manager, 'run/internal-root.pem');
  await writeFile(rootFile, await lab.swarmctl('manager-2', 'cert', 'root'));
  await addRoute('shop.test');
  await isServed('shop.test', rootFile);
});

test('a short-lived certificate renews under load', { skip }, async (t) => {
  const name = 'short.example.com';
  const addresses = lab.hosts.map((host) => lab.address(host));
  await pebble.setAddress(name, addresses[1]!);
  await configure('--acme-profile', 'short');
  await addRoute(name);
  await isServed(name);
  const load = lab.talkAsClient(process.execPath, '-e', LOAD, pebble.rootFile, name, ...addresses);
  t.after(() => load.end());
  const serialsAt = (address: string) =>
    lines(load.output).filter((line) => line.startsWith(`200 ${address} `));
  await converges(async () =>
    assert.ok(
      addresses.every((address) => serialsAt(address).length > 1),
      load.output,
    ),
  );
  load.end();
  assert.equal(await load.ended(), 0);
  assert.deepEqual(
    lines(load.output).filter((line) => !line.startsWith('200 ')),
    [],
  );
  assert.ok(pebble.count(/GET .*renewalInfo/) > 0 && pebble.count(/is a replacement of/) > 0);
});
