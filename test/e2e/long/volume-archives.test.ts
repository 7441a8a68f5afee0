// @covers swarmctl/data/volume worker/engine/volume worker/engine/files

import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { converges, image, Lab, noLab } from '../lab.ts';

const skip = noLab;
const TAR = '/run/data.tar';
let lab: Lab;
let [home, spare] = ['', ''];

const swarmctl = (...args: string[]) => lab.swarmctl(lab.manager, ...args);
const sh = (script: string) => lab.tryExec(lab.manager, 'sh', '-c', script);
const dataFile = (host: string, name: string) => lab.stateFile(host, `volumes/data/_data/${name}`);
const note = (host: string) => readFileSync(dataFile(host, 'note'), 'utf8');

/** The service's running task, once there is one other than `previous`. */
function runningTask(previous?: string, service = 'db'): Promise<{ id: string; node: string }> {
  return converges(async () => {
    const format = ['--format', '{{.ID}} {{.Node}} {{.CurrentState}}'];
    const rows = await swarmctl('service', 'ps', service, '-f', 'desired-state=running', ...format);
    const [, id = '', node = ''] = /^(\S+) (\S+) Running[^\n]*$/.exec(rows) ?? assert.fail(rows);
    assert.notEqual(id, previous);
    return { id, node };
  });
}

function createService(name: string, volume: string, ...flags: string[]): Promise<string> {
  const mount = ['--mount', `src=${volume},dst=/data`, '--stop-signal', 'KILL'];
  return swarmctl('service', 'create', '--name', name, ...mount, ...flags, image('whoami'));
}

async function refused(script: string, message: RegExp): Promise<void> {
  const { code, stderr } = await sh(script);
  assert.match(stderr, message);
  assert.equal(code, 1);
}

before(async () => {
  if (skip) return;
  lab = await Lab.up({ workers: 2 });
  await createService('db', 'data', '--constraint', 'node.role==worker');
  home = (await runningTask()).node;
  spare = lab.hosts.find((host) => host !== home && host !== lab.manager) ?? '';
  writeFileSync(dataFile(home, 'note'), 'saved');
  writeFileSync(dataFile(home, 'big'), Buffer.alloc(32 * 1024 * 1024, 1));
});
after(() => lab?.down());

test('a live export streams to GNU tar, with a warning', { skip }, async () => {
  const { stdout, stderr } = await sh('swarmctl volume export data | tar -xO ./note');
  assert.equal(stdout.trim(), 'saved');
  assert.match(stderr, /in use/);
  await refused('swarmctl volume export missing --stop', /no such volume/);
});

test('--stop restarts the service afterwards, also if the client is killed', { skip }, async () => {
  const first = await runningTask();
  await swarmctl('volume', 'export', 'data', '--stop', '-o', TAR);
  const second = await runningTask(first.id);
  await sh(`mkfifo /run/pipe; swarmctl volume export data --stop >/run/pipe &
    exec 3</run/pipe; head -c 1 <&3; kill -9 $!`);
  assert.equal((await runningTask(second.id)).node, home);
});

test('a refused import changes nothing', { skip }, async () => {
  const { id } = await runningTask();
  writeFileSync(dataFile(home, 'note'), 'newer');
  const restore = 'swarmctl volume import data';
  await refused(`${restore} --force -i ${TAR}`, /in use/);
  await refused(`${restore} --stop -i ${TAR}`, /not empty/);
  await refused(`head -c 9000000 ${TAR} | ${restore} --stop --force`, /truncated/);
  await refused(`tar -cP ${TAR} | ${restore} --stop --force`, /outside the volume/);
  await refused(`swarmctl volume import other -i ${TAR}`, /NODE\/NAME/);
  assert.equal(note(home), 'newer');
  assert.equal((await runningTask()).id, id);
});

test('an import replaces the contents under a stopped service', { skip }, async () => {
  const { id } = await runningTask();
  writeFileSync(dataFile(home, 'extra'), '');
  const { stdout, stderr } = await sh(
    `gzip -1 <${TAR} | swarmctl volume import data --stop --force`,
  );
  assert.equal(stdout.split('\n')[0]?.trim(), `Imported ${home}/data, owned by db.1.`, stderr);
  await runningTask(id);
  assert.equal(note(home), 'saved');
  assert.equal(existsSync(dataFile(home, 'extra')), false);
  await converges(async () =>
    assert.deepEqual(readdirSync(lab.stateFile(home, 'volumes/.staging')), []),
  );
});

test('a kept volume is piped back, and the volume keeps its owner', { skip }, async () => {
  await swarmctl('owner', 'set', 'volume', 'data', '--stack', 'shop');
  const names = await swarmctl('--cluster', 'volume', 'ls', '-q');
  const [kept = ''] = /\S+\/data\.replaced-\S+/.exec(names) ?? assert.fail(names);
  const pipe = (from: string) =>
    sh(`swarmctl volume export ${from} | swarmctl volume import --force --stop ${home}/data`);
  const { stdout, stderr } = await pipe(kept);
  assert.equal(note(home), 'newer', stderr);
  assert.match(await swarmctl('owner', 'ls'), /^volume +data +shop/m);
  const [, remove = '', second = ''] =
    /To remove it: (.* (\S+))/.exec(stdout) ?? assert.fail(stdout);
  await pipe(second);
  assert.equal(note(home), 'saved');
  assert.equal((await sh(`${remove} --yes`)).code, 0);
});

test("a new service finds a volume imported onto the manager's own node", { skip }, async () => {
  // The scheduler would prefer the idle node.
  await createService('crowd', 'crowd', '--constraint', 'node.role==manager');
  await swarmctl('volume', 'import', `${lab.manager}/fresh`, '-i', TAR);
  await refused(`swarmctl volume import fresh -i ${TAR}`, /not empty/);
  await createService('new', 'fresh');
  assert.equal((await runningTask(undefined, 'new')).node, lab.manager);
  assert.equal((await sh('swarmctl volume export fresh | tar -xO ./note')).stdout.trim(), 'saved');
});

test('an export that breaks off fails, and an import replaces the lost node', {
  skip,
}, async () => {
  const { id } = await runningTask();
  const elsewhere = await sh(`swarmctl volume import ${spare}/data -i ${TAR}`);
  assert.match(elsewhere.stderr, new RegExp(`${home}/data is a different copy`));

  const reader = '{ head -c 512; echo begun >&2; read -r _ <&3; cat; } >/run/broken.tar';
  const backup = lab.talk(
    lab.manager,
    'sh',
    '-c',
    `exec 3<&0; swarmctl volume export data | ${reader}`,
  );
  await backup.says(/begun/);
  await lab.verb('kill', home);
  backup.send('\n');
  await backup.says(/the archive is incomplete/);
  await backup.ended();
  assert.notEqual((await sh('tar -tf /run/broken.tar')).code, 0);

  await converges(async () => assert.match(await swarmctl('node', 'ls'), /Down/));
  await refused(`swarmctl volume import data -i ${TAR}`, /is down\n.*NODE\/NAME/);
  await swarmctl('volume', 'import', `${spare}/data`, '--force', '-i', TAR);
  assert.equal((await runningTask(id)).node, spare);
  assert.equal(note(spare), 'saved');
});
