// @covers manager/data/records manager/workloads/scheduler worker/engine/volume

import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { after, before, type TestContext, test } from 'node:test';
import { converges, image, Lab, lines, noLab } from '../lab.ts';

/** Ordinary sequences of commands that could part a service from its data, and what a user sees. */
const skip = noLab;
const [A, B] = ['worker-1', 'worker-2'];
const QUICK = '--restart-delay 200ms --stop-grace-period 0s --constraint node.role==worker';
const BUSYBOX = image('busybox');
let lab: Lab;

const on = (host: string, command: string) => lab.swarmctl(host, ...command.split(' '));
const swarmctl = (command: string) => on(lab.manager, command);
const attempt = (command: string) => lab.trySwarmctl(lab.manager, ...command.split(' '));
const set = (node: string, state: string) =>
  swarmctl(`node update --availability ${state} ${node}`);
const noteFile = (host: string, volume: string) =>
  lab.stateFile(host, `volumes/${volume}/_data/note`);

async function seed(host: string, volume: string, note: string): Promise<void> {
  await on(host, `volume create ${volume}`);
  writeFileSync(noteFile(host, volume), note);
}

/** A service with a volume of the same name, for the duration of the test. */
async function create(t: TestContext, name: string, mountOptions = ''): Promise<void> {
  const mount = `--mount src=${name},dst=/data${mountOptions}`;
  await swarmctl(
    `service create -d --name ${name} ${QUICK} --update-monitor 1ms ${mount} ${BUSYBOX} sleep 1d`,
  );
  t.after(async () => {
    await swarmctl(`service rm ${name}`);
    for (const node of [A, B]) await set(node, 'active');
  });
}

/** Its first task creates the volume on `A`. */
async function createOnA(t: TestContext, name: string, mountOptions = ''): Promise<void> {
  await set(B, 'pause');
  await create(t, name, mountOptions);
  await converges(async () => writeFileSync(noteFile(A, name), 'original'));
  await reads(name, A, 'original');
  await set(B, 'active');
}

async function createCron(t: TestContext, name: string, volume: string, command: string) {
  const flags = `--mode cron --schedule @yearly ${QUICK} --mount dst=/data,src=${volume}`;
  await swarmctl(`service create -d --name ${name} ${flags} ${BUSYBOX} ${command}`);
  t.after(() => swarmctl(`service rm ${name}`));
}

/** The service's only task runs on `host`, and sees `note`. */
function reads(service: string, host: string, note: string): Promise<void> {
  return converges(async () => {
    const task = await swarmctl(`service ps -q --no-trunc -f desired-state=running ${service}`);
    assert.equal(await on(host, `exec ${service}.1.${task} cat /data/note`), note);
  });
}

async function shows(t: TestContext, command: string, ...patterns: RegExp[]): Promise<number> {
  return converges(async () => {
    const { stdout, stderr, code } = await attempt(command);
    for (const pattern of patterns)
      assert.match(`${stdout}\n${stderr}`.replace(/\s+/g, ' '), pattern);
    t.diagnostic(`$ swarmctl ${command}\n${stdout}\n${stderr}`.trim());
    return code;
  });
}

before(async () => {
  if (!skip) lab = await Lab.up({ workers: 2 });
});
after(() => lab?.down());

test('a service finds a volume that a user created, and a prune spares it', { skip }, async (t) => {
  for (const [host, name] of [
    [A, 'one'],
    [B, 'two'],
    [B, 'three'],
  ] as const) {
    await seed(host, name, name);
    await create(t, name);
    await reads(name, host, name);
  }
  await shows(t, 'volume inspect two', /"Generation": 1/, /"Home": "worker-2"/, /"two\.1"/);
  assert.match(await on(B, 'volume ls'), /local +two +current +worker-2 +1 +two\.1/);
  await swarmctl('service scale two=0');
  await converges(async () => assert.equal(await on(B, 'ps -aq -f name=two'), ''));
  await swarmctl('--cluster volume prune -af');
  assert.equal(readFileSync(noteFile(B, 'two'), 'utf8'), 'two');
});

test("a backup job waits for its service's paused node, and says so", { skip }, async (t) => {
  await createOnA(t, 'db');
  await set(A, 'pause');
  await createCron(t, 'backup', 'db,ro', 'cat /data/note');
  const { code, stderr } = await attempt('job run backup');
  assert.match(stderr, /volume db is on worker-1, which is paused[\s\S]*Nothing was cancelled/);
  assert.equal(code, 1);
  assert.equal(await shows(t, 'why backup', /run 1 waiting/, /--availability active worker-1/), 1);
  await shows(t, 'alert ls', /job-blocked service backup/);
  await set(A, 'active');
  await shows(t, 'job logs --raw backup', /^original/);
  await shows(t, 'why backup', /is healthy/);
});

test("a cron job's volume blocks a drain between runs, and moves with it", { skip }, async (t) => {
  await seed(A, 'reports', 'original');
  await createCron(t, 'report', 'reports', 'cat /data/note');
  t.after(() => set(A, 'active'));
  await swarmctl('job run report');
  assert.equal(await shows(t, `node drain --wait ${A}`, /volume reports.*--move-volumes/), 1);
  await shows(t, 'why report', /the next run would wait: volume reports is on worker-1/);
  await swarmctl(`node drain --wait --move-volumes ${A}`);
  await swarmctl('job run report');
  await shows(t, 'job logs report', /@worker-2 .*original/);
});

test('a task waits among several copies until a user adopts one', { skip }, async (t) => {
  for (const host of [A, B]) await seed(host, 'twice', host);
  await create(t, 'twice');
  assert.equal(await shows(t, 'why twice', /twice\.1 must wait/, /Next: .*volume adopt/), 1);
  await assert.rejects(swarmctl('volume adopt twice'), /NODE\/NAME/);
  await shows(t, `volume adopt ${B}/twice`, /^worker-2\/twice/);
  await reads('twice', B, B);
  await shows(t, `volume adopt ${A}/twice`, /data of twice\.1/, /Now stale: worker-2\/twice/);
  await reads('twice', A, A);
  await shows(
    t,
    'volume ls --cluster',
    /twice worker-2 \S+ stale \(may have unique writes\) worker-1/,
  );
  await shows(t, 'why twice', /is healthy/);
  assert.match(await swarmctl('audit'), /volume\.adopt +worker-1\/twice/);
});

test('data that a task left behind is reported until a user decides', { skip }, async (t) => {
  await createOnA(t, 'cache', ',volume-label=swarm.volume.policy=prefer');
  await set(A, 'drain');
  await shows(t, 'why cache', /1\/1 tasks running.*ERROR: cache\.1/);
  await swarmctl('service update --force cache');
  assert.equal(await shows(t, 'why cache', /volume release worker-1\/cache/), 1);
  await shows(t, 'alert ls', /data-left-behind service cache/);
  await set(A, 'active');
  await swarmctl(`volume adopt ${A}/cache`);
  await reads('cache', A, 'original');
  await shows(t, 'why cache', /is healthy/);
});

test('the first slot keeps its data while the service is scaled up', { skip }, async (t) => {
  await createOnA(t, 'scaled');
  await swarmctl('service scale scaled=2');
  await set(A, 'pause');
  await swarmctl('service update -d --env-add V=2 scaled');
  await shows(t, 'why scaled', /scaled\.1 must wait/);
  await swarmctl('service scale -d scaled=1');
  await set(A, 'active');
  await reads('scaled', A, 'original');
  await shows(t, 'why scaled', /is healthy/);
});

test('a node that leaves and joins again has its data recognized', { skip }, async (t) => {
  await createOnA(t, 'kept');
  const formerId = await lab.id(lab.manager, 'node', A);
  await on(A, 'swarm leave');
  await on(A, 'volume prune -af');
  const token = await swarmctl('swarm join-token -q worker');
  await on(A, `swarm join --token ${token} ${lab.address(lab.manager)}`);
  await on(A, 'volume prune -af');
  await reads('kept', A, 'original');
  await swarmctl(`node rm --force ${formerId}`);
  const copies = await swarmctl('volume ls --cluster -f name=kept --format {{.Node}}:{{.State}}');
  assert.deepEqual(lines(copies), [`${A}:owned`]);
});

test('standalone containers and backups never use the copy that a move left', {
  skip,
}, async (t) => {
  await seed(A, 'solo', 'original');
  await on(A, `run --name solo -v solo:/data ${BUSYBOX} true`);
  await swarmctl(`volume move solo --to ${B}`);
  writeFileSync(noteFile(B, 'solo'), 'newer');
  await assert.rejects(on(A, 'start solo'), /volume solo/);
  assert.equal(
    await swarmctl(`--cluster run --rm -v solo:/data ${BUSYBOX} cat /data/note`),
    'newer',
  );
  const backup = 'swarmctl volume export solo | tar -xO ./note';
  assert.equal(await lab.exec(lab.manager, 'sh', '-c', backup), 'newer');
  await shows(t, `volume inspect ${A}/solo`, /"State": "stale"/, /"Home": "worker-2"/);
  await shows(t, 'volume inspect --cluster solo', /"Generation": 1.*"Generation": 2/);
});

test('a manager recovered from before a move uses the newer copy', { skip }, async (t) => {
  await createOnA(t, 'moved');
  await swarmctl('swarm backup -o /run/swarm.tar');
  await swarmctl(`volume move moved --to ${B}`);
  writeFileSync(noteFile(B, 'moved'), 'newer');
  await reads('moved', B, 'newer');
  await swarmctl('swarm leave --force');
  await swarmctl(`swarm recover /run/swarm.tar --yes --advertise-addr ${lab.address(lab.manager)}`);
  await reads('moved', B, 'newer');
  await shows(
    t,
    'volume ls --cluster -f name=moved',
    /worker-1 \S+ stale/,
    /worker-2 moved\.1 \S+ owned worker-2 2/,
  );
  await swarmctl('--cluster volume prune -af');
  assert.ok(existsSync(noteFile(B, 'moved')), 'the prune removed the current copy');
});
