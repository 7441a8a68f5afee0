import assert from 'node:assert/strict';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { after, before, test } from 'node:test';
import { onEnd, tempDir } from '../support/cleanup.ts';
import { launch, Tab } from './dashboard/browser.ts';
import { Tunnel } from './dashboard/tunnel.ts';
import { converges, image, Lab, lines, noLab, QUICK } from './lab.ts';
import { startWebhookReceiver } from './webhook-receiver.ts';

/** One short test of each feature for access control and diagnosis. `long/` has the thorough ones. */
const skip = noLab;
const WORKER = 'worker-1';
const BUSYBOX = image('busybox');
let lab: Lab;

const swarmctl = (line: string, ...rest: string[]) =>
  lab.swarmctl(lab.manager, ...line.split(' '), ...rest);
const attempt = (line: string) => lab.trySwarmctl(lab.manager, ...line.split(' '));
const webContainers = async () =>
  lines(await lab.swarmctl(WORKER, 'ps', '-q', '--no-trunc', '--filter', 'name=web'));

before(async () => {
  if (skip) return;
  process.env['SWARMD_FLAGS'] = '--user-api-addr :2378';
  lab = await Lab.up({ workers: 1 });
  await swarmctl('network create -d overlay --attachable app');
  const flags = '--network app -p 8080:80 --api-socket viewer --constraint node.role==worker';
  await swarmctl(
    `service create --name web ${flags} -e PASSWORD=canary`,
    ...QUICK,
    image('whoami'),
  );
});
after(() => lab?.down());

test('a viewer reads, changes nothing, and loses access when removed', { skip }, async (t) => {
  const env = `env -u SWARM_HOST -u DOCKER_HOST DOCKER_CONFIG=${await tempDir(t)}`;
  const asViewer = (line: string) =>
    lab.tryExec(WORKER, ...`${env} docker -c swarm-vic ${line}`.split(' '));
  await lab.exec(lab.manager, ...`${env} swarmctl user create vic --role viewer`.split(' '));
  assert.match((await asViewer('service rm web')).stderr, /viewer/);
  const { stdout, stderr } = await asViewer('service inspect web');
  assert.match(stdout, /"Name": "web"/, stderr);
  assert.doesNotMatch(stdout, /canary/);
  await swarmctl('user rm vic');
  assert.equal((await asViewer('service inspect web')).code, 1);
});

test("a task's API socket on a worker lists services and refuses writes", { skip }, async () => {
  const [id = ''] = await webContainers();
  await lab.swarmctl(WORKER, 'exec', id, 'test', '-S', '/var/run/docker.sock');
  const socket = `/run/swarm/api-sockets/${id}/docker.sock`;
  const curl = (...args: string[]) =>
    lab.exec(WORKER, 'curl', '-sS', '--unix-socket', socket, ...args);
  assert.match(await curl('-X', 'DELETE', 'http://api/services/web'), /SWM_PERMISSION_DENIED/);
  assert.match(await curl('http://api/services'), /"Name":"web"/);
});

test('system prune reaches every node', { skip }, async () => {
  const id = await lab.swarmctl(WORKER, 'create', '--label', 'junk', image('whoami'));
  assert.ok((await swarmctl('--cluster system prune -f --filter label=junk')).includes(id.trim()));
  assert.equal((await lab.trySwarmctl(WORKER, 'inspect', id.trim())).code, 1);
});

test("a stack's limits and the daemons' listeners refuse a service", { skip }, async () => {
  const create = 'service create -d --name small_web -l com.docker.stack.namespace=small';
  const refusal = async (flags: string) => (await attempt(`${create} ${flags} ${BUSYBOX}`)).stderr;
  assert.match(await refusal('-p 2378:80'), /2378\/tcp is reserved for the user API listener/);
  await swarmctl('stack limits set small --replicas 1 --cpus 0.5 --memory 1g --ports 90,9000-9009');
  assert.match(await refusal('--replicas 2'), /limited to 1 replica and uses 0 replicas/);
  const [, row] = lines(await swarmctl('stack limits ls'));
  assert.deepEqual(row?.trim().split(/ {2,}/), [
    'small',
    '0 / 1',
    '0 / 0.5',
    '0B / 1GiB',
    'none / 90,9000-9009',
    'none',
  ]);
  await swarmctl('stack limits rm small');
});

test("a failing mount's error has its cause, and no driver option", { skip }, async (t) => {
  const options = ['type=none', 'o=bind', 'device=/absent/canary'].map((o) => `volume-opt=${o}`);
  const flags = `--restart-condition none --mount src=share,dst=/share,${options.join()}`;
  await swarmctl(`service create -d --name unmounted ${flags} ${image('whoami')}`);
  t.after(() => swarmctl('service rm unmounted'));
  const [id = ''] = await webContainers();
  const socket = `/run/swarm/api-sockets/${id}/docker.sock`;
  const asViewer = (path: string) =>
    lab.exec(WORKER, 'curl', '-sS', '--unix-socket', socket, `http://api${path}`);
  const cause = /cannot open its device: ENOENT/;
  await converges(async () => assert.match(await asViewer('/tasks'), cause));
  for (const command of ['service ps --no-trunc unmounted', 'why unmounted']) {
    const { stdout } = await attempt(command);
    assert.match(stdout.replace(/\s+/g, ' '), cause);
    assert.doesNotMatch(stdout, /canary/);
  }
  const containers: { Id: string }[] = JSON.parse(await asViewer('/containers/json?all=1'));
  const paths = [
    ...'/tasks /services /findings /alerts /volumes /metrics /info /cluster/network'.split(' '),
    `/events?since=1&until=${Date.now() / 1000}`,
    ...containers.map(({ Id }) => `/containers/${Id}/json`),
  ];
  const text = (await Promise.all(paths.map(asViewer))).join('\n');
  // The names and help texts of some metrics mention canary releases.
  assert.doesNotMatch(text.replace(/^(# HELP .*|(# TYPE )?swarm_\w+)/gm, ''), /canary/);
});

test('the audit log has the changes of all nodes, without secrets', { skip }, async () => {
  await lab.swarmctl(WORKER, 'volume', 'create', 'audited');
  const records = await swarmctl('audit --format', '{{.Node}} {{.User}} {{.Action}} {{.Object}}');
  assert.match(records, /^manager root service\.create web$/m);
  assert.match(records, /^worker-1 root volume\.create audited$/m);
  assert.doesNotMatch(await swarmctl('audit --format json'), /canary/);
});

test('trace and doctor pass a working network, and find a closed port', { skip }, async () => {
  await swarmctl(`run -d --name client --network app ${BUSYBOX} sleep 1d`);
  await converges(() => swarmctl('network trace client web:80'));
  await converges(() => swarmctl('network doctor'));
  await swarmctl('service update -d --publish-add 8081:81 web');
  for (const command of ['network trace client web:81', 'network doctor']) {
    await converges(async () => {
      const { code, stdout } = await attempt(command);
      assert.match(stdout.replace(/\s+/g, ' '), /web\.1 is not listening on 81\/tcp/);
      assert.equal(code, 1);
    });
  }
  await swarmctl('service update --publish-rm 81 web');
});

test("why passes a healthy service, and shows a crash's exit code and log", { skip }, async () => {
  const create = `service create -d --name crash --restart-delay 1h ${BUSYBOX} sh -c`;
  await swarmctl(create, 'echo no config >&2; exit 3');
  await converges(() => swarmctl('why web'));
  await converges(async () => {
    const { code, stdout } = await attempt('why crash');
    assert.match(stdout.replace(/\s+/g, ' '), /exited with code 3.*\| no config/);
    assert.equal(code, 1);
  });
  await swarmctl('service rm crash');
});

test('a rotated secret keeps the owner that an admin gave it', { skip }, async () => {
  await swarmctl('secret create handed /etc/passwd');
  await swarmctl('owner set secret handed --stack shop');
  await swarmctl('owner share secret handed blog wiki');
  await swarmctl('owner unshare secret handed wiki');
  await swarmctl('secret rotate handed /etc/group');
  const owners = await swarmctl('owner ls');
  assert.match(owners, /^secret +handed\.v2 +shop +blog *$/m);
  assert.match(owners, /^network +ingress +\(admins\)/m);
  assert.doesNotMatch(await swarmctl('owner ls --undecided'), /handed/);
  await swarmctl('secret rm handed.v2');
});

test('a webhook is notified when a job fails, and when it succeeds again', { skip }, async () => {
  const receiver = await startWebhookReceiver(lab, WORKER);
  const receives = (...alerts: string[]) =>
    converges(async () => assert.deepEqual(await receiver.alertsOf('job'), alerts));
  await swarmctl(`webhook create ops ${receiver.url}`);
  await converges(() => swarmctl('webhook test ops'));
  const flags = '--mode replicated-job --restart-condition none';
  await swarmctl(`service create -d --name job ${flags} ${BUSYBOX} false`);
  await receives('firing job-failed');
  await swarmctl('service update -d --args true job');
  await receives('firing job-failed', 'resolved job-failed');
});

test('a backup to a directory restores a running service in place', { skip }, async (t) => {
  const flags = '--mount src=notes,dst=/data --constraint node.role==worker --stop-signal KILL';
  await swarmctl(`service create --name notes --update-monitor 1ms ${flags} ${BUSYBOX} sleep 1d`);
  t.after(() => swarmctl('service rm notes'));
  const fileOf = (volume: string) => lab.stateFile(WORKER, `volumes/${volume}/_data/file`);
  const add = `swarmctl backup target add nas ${lab.file(lab.manager, 'backups')}`;
  await lab.exec(lab.manager, 'env', 'RESTIC_PASSWORD=canary', ...add.split(' '));
  await writeFile(fileOf('notes'), 'before');
  await swarmctl('backup run notes');
  await writeFile(fileOf('notes'), 'after');
  const output = await swarmctl('backup restore notes --yes');
  assert.match(output, /^Running: notes\.1\.$/m);
  const [, kept = ''] = /as volume (\S+)\./.exec(output) ?? [];
  assert.equal(await readFile(fileOf('notes'), 'utf8'), 'before');
  assert.equal(await readFile(fileOf(kept), 'utf8'), 'after');

  await swarmctl('volume update --backup nas --backup-keep daily=7 notes');
  assert.match(await swarmctl('backup ls notes'), /manual, kept until at least \d{4}-/);
  await swarmctl('volume update --backup-keep last=1 notes');
  assert.match(await swarmctl('backup run notes'), /^Expired backup \w{8} of notes on nas/m);
  await rm(fileOf('notes'));
  await swarmctl('backup run notes');
  const why = await lab.trySwarmctl(lab.manager, 'why', 'notes');
  assert.match(why.stdout, /has\s+lost\s+most\s+of\s+its\s+files.*backup\s+restore\s+--backup/s);
  await swarmctl(`volume adopt ${WORKER}/notes`);
});

test('the dashboard logs in with a link, and scales a service', { skip }, async (t) => {
  const tunnel = await Tunnel.open(lab, 'admin');
  onEnd(t, () => tunnel.close());
  const browser = await launch();
  onEnd(t, () => browser.close());
  const tab = await Tab.open(browser, tunnel.link.href);
  await tab.go('Services', 'web');
  await tab.begin('Scale');
  await tab.type('[name=replicas]', '2');
  await tab.confirm('Scale');
  await tab.shows('.facts', '2/2');
  assert.equal((await webContainers()).length, 2);
  assert.deepEqual(tab.violations, []);
});
