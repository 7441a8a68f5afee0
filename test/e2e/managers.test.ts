import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { after, before, test } from 'node:test';
import { createRootCa } from '../../manager/access/ca/pki/root-ca.ts';
import { Callers } from '../faults/chaos/callers.ts';
import { settled } from '../faults/chaos/managers.ts';
import { seededRandom } from '../support/seeded-random.ts';
import { startSigner } from './external-ca.ts';
import { converges, image, Lab, lines, noLab } from './lab.ts';

/** Three managers: failover, the CA, autolock and recovery. `long/` has thorough tests of the last three. */
const skip = noLab;
let lab: Lab;

const swarmctl = (host: string, line: string) => lab.swarmctl(host, ...line.split(' '));

before(async () => {
  if (!skip) lab = await Lab.up({ managers: 3, workers: 0 });
});
after(async () => {
  await lab?.down();
});

test('three managers, one of them leads, and each takes commands', { skip }, async () => {
  await lab.reach(...lab.hosts);
  for (const host of lab.hosts) {
    await lab.swarmctl(host, 'network', 'create', '-d', 'overlay', `net-${host}`);
    assert.match(await lab.swarmctl(host, 'network', 'ls'), new RegExp(`net-${host}`));
  }
});

test('the leader is killed: another leads, nothing acknowledged is lost', { skip }, async () => {
  const leader = await lab.leader('manager-2');
  const [one, other] = lab.hosts.filter((host) => host !== leader) as [string, string];
  const create = ['service', 'create', '--detach', '--name', 'web', '--replicas', '2'];
  await lab.swarmctl(other, ...create, image('nginx'));
  await lab.verb('kill', leader);
  await converges(async () => assert.notEqual(await lab.leader(one), leader));
  const names = lines(await lab.swarmctl(one, 'service', 'ls', '--format', '{{.Name}}'));
  assert.deepEqual(names, ['web']);
  await lab.swarmctl(other, 'service', 'scale', '--detach', 'web=3');
  await lab.verb('restart', leader);
  await converges(async () => {
    const replicas = await lab.swarmctl(leader, 'service', 'ls', '--format', '{{.Replicas}}');
    assert.equal(replicas, '3/3');
  });
});

test('who calls a manager that lives does not notice that leaders are killed', {
  skip,
}, async (t) => {
  const apis = lab.apis();
  t.after(() => {
    for (const api of apis.values()) api.close();
  });
  const callers = new Callers({ apis, random: seededRandom(1) });
  callers.start(4);
  for (let calls = 100; calls <= 200; calls += 100) {
    const leader = await settled(apis);
    await callers.spare(lab.hosts.filter((host) => host !== leader));
    await lab.verb('kill', leader);
    await converges(async () => assert.ok(callers.calls >= calls, 'not yet'));
    await lab.verb('restart', leader);
  }
  await callers.stop();
  await settled(apis);
  assert.deepEqual(callers.failures, []);
  for (const host of lab.hosts) assert.deepEqual(await callers.differences(host), []);
});

test('without a majority commands fail and say why', { skip }, async () => {
  const others = lab.hosts.filter((host) => host !== 'manager-1');
  for (const host of others) await lab.verb('freeze', host);
  await converges(async () => {
    const result = await lab.trySwarmctl('manager-1', 'node', 'ls');
    assert.match(result.stderr, /The swarm does not have a leader/);
    assert.match(result.stderr, /cannot reach 2 of the 3 managers/);
  });
  for (const host of others) await lab.verb('thaw', host);
  await lab.reach(...lab.hosts);
});

test('a manager can be demoted and promoted again', { skip }, async () => {
  await lab.swarmctl('manager-1', 'node', 'demote', 'manager-3');
  await converges(async () => {
    const format = '{{.Swarm.ControlAvailable}}';
    assert.equal(await lab.swarmctl('manager-3', 'info', '--format', format), 'false');
  });
  await lab.swarmctl('manager-1', 'node', 'promote', 'manager-3');
  await lab.reach(...lab.hosts);
});

test('the root CA rotates to an external one and back, with the tokens', { skip }, async (t) => {
  const root = () => swarmctl('manager-2', 'ca');
  const token = () => swarmctl('manager-2', 'join-token -q worker');
  const firstToken = await token();
  const external = await createRootCa(Date.now());
  const signer = await startSigner(external, await root());
  t.after(() => signer.stop());
  const file = '/run/external-root.crt';
  await writeFile(lab.file('manager-1', file), external.certificatePem);
  const flags = `--ca-cert ${file} --external-ca protocol=cfssl,url=${signer.url},cacert=${file}`;
  assert.match(await swarmctl('manager-1', `ca --rotate ${flags}`), /TLS certificates: +3\/3/);
  assert.equal(await root(), external.certificatePem.trim());
  assert.notEqual(await token(), firstToken);

  await swarmctl('manager-1', 'ca --rotate --quiet');
  assert.notEqual(await root(), external.certificatePem.trim());
  await lab.reach(...lab.hosts);
});

test('with autolock, a restarted manager waits for the unlock key', { skip }, async () => {
  await swarmctl('manager-1', 'swarm update --autolock');
  const key = await swarmctl('manager-1', 'swarm unlock-key -q');
  const keyFile = lab.stateFile('manager-3', 'swarm/certificates/swarm-node.key');
  await converges(async () => assert.match(await readFile(keyFile, 'utf8'), /ENCRYPTED/));
  await lab.verb('restart', 'manager-3');
  const state = () => swarmctl('manager-3', 'info --format {{.Swarm.LocalNodeState}}');
  await converges(async () => assert.equal(await state(), 'locked'));
  const unlock = (text: string) => lab.docker('manager-3', ['swarm', 'unlock'], `${text}\n`);
  assert.match((await unlock(`SWMKEY-1-${'A'.repeat(43)}`)).stderr, /invalid key provided/);
  assert.equal((await unlock(key)).code, 0);
  await lab.reach(...lab.hosts);
});

test('a lone survivor saves a backup, and recovers the swarm', { skip }, async () => {
  await Promise.all(['manager-1', 'manager-3'].map((host) => lab.verb('poweroff', host)));
  const saved = await swarmctl('manager-2', 'swarm backup --local -o /run/backup.tar');
  assert.match(saved, /Saved and verified .*3 nodes/s);
  assert.match(await swarmctl('manager-2', 'swarm recover --yes'), /is its only manager/);
  await converges(() => swarmctl('manager-2', 'service scale --detach web=1'));
  assert.equal(await lab.leader('manager-2'), 'manager-2');
});
