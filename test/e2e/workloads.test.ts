import assert from 'node:assert/strict';
import { after, before, type TestContext, test } from 'node:test';
import { ProjectDirectory } from '../support/project-directory.ts';
import { Conversation } from './conversation.ts';
import { explainedUsage } from './disk-usage.ts';
import { CLIENT_ADDRESS, converges, image, inUrl, Lab, lines, noLab, QUICK } from './lab.ts';
import { LoadedService } from './load/loaded-service.ts';

/** One short test of each feature of services, jobs and volumes. `long/` has the thorough ones. */
const skip = noLab;
const MANAGER = 'manager';
const WORKER = 'worker-1';
const BUSYBOX = image('busybox');
const GPU = {
  name: '0',
  containerEdits: { deviceNodes: [{ path: '/dev/gpu0', hostPath: '/dev/zero' }] },
};
const CDI_SPEC = { cdiVersion: '0.6.0', kind: 'vendor.com/gpu', devices: [GPU] };
const WORKER_CONFIG = `
cdi-spec-dir: [/run/test-cdi]
node-generic-resource: {gpu: [vendor.com/gpu=0]}
`;
let lab: Lab;

const swarmctl = (line: string, ...rest: string[]) =>
  lab.swarmctl(MANAGER, ...line.split(' '), ...rest);
const write = (host: string, path: string, text: string) =>
  lab.exec(host, 'sh', '-c', 'mkdir -p "$(dirname "$0")"; echo "$1" >"$0"', path, text);

before(async () => {
  if (skip) return;
  lab = await Lab.up({ workers: 1, swarm: false });
  await write(WORKER, '/run/test-cdi/gpu.json', JSON.stringify(CDI_SPEC));
  await write(WORKER, '/run/swarmd.yaml', WORKER_CONFIG);
  process.env['SWARMD_FLAGS'] = '--config /run/swarmd.yaml';
  await lab.verb('restart', WORKER);
  await lab.makeSwarm();
});
after(() => lab?.down());

/** Creates an idle service for the duration of a test. */
async function create(t: TestContext, name: string, flags: string): Promise<void> {
  await swarmctl(`service create --name ${name} ${flags}`, ...QUICK, BUSYBOX, 'sleep', '1d');
  t.after(() => swarmctl(`service rm ${name}`));
}

/** The running containers of a service, as the hosts report them. */
async function containersOf(service: string): Promise<{ host: string; id: string }[]> {
  const ps = ['ps', '-q', '--filter', `label=com.docker.swarm.service.name=${service}`];
  const on = async (host: string) =>
    lines(await lab.swarmctl(host, ...ps)).map((id) => ({ host, id }));
  return (await Promise.all(lab.hosts.map(on))).flat();
}

const hostsOf = async (service: string) => (await containersOf(service)).map(({ host }) => host);

async function inTask(service: string, script: string): Promise<string> {
  const { host, id } = await converges(
    async () => (await containersOf(service))[0] ?? assert.fail(`${service} has no container`),
  );
  return lab.swarmctl(host, 'exec', id, 'sh', '-c', script);
}

test('a cron job runs on its schedule, and keeps the log of each run', { skip }, async (t) => {
  const job = 'service create --name tick --mode cron --history 100 --schedule';
  await swarmctl(job, '*/2 * * * * *', BUSYBOX, 'echo', 'tick');
  t.after(() => swarmctl('service rm tick'));
  await converges(async () => {
    const history = await swarmctl('job history tick --format', '{{.Run}} {{.State}}');
    assert.match(history, /^2 succeeded$/m);
  });
  assert.equal(await swarmctl('job logs --raw tick 1'), 'tick');
});

test('the log of a removed task is found, and searched', { skip }, async () => {
  await swarmctl(`service create --name once --mode replicated-job ${BUSYBOX} seq 12`);
  const id = await swarmctl('service ps -q once');
  await swarmctl('service rm once');
  await converges(async () => {
    for (const host of lab.hosts)
      assert.equal(await lab.swarmctl(host, 'ps', '-aq', '-f', 'name=once'), '');
  });
  assert.equal(await swarmctl(`service logs --raw --grep 2$ ${id}`), '2\n12');
});

test('a task gets a GPU and a host device', { skip }, async (t) => {
  await create(t, 'train', '--generic-resource gpu=1 --device /dev/zero:/dev/control');
  assert.equal(await inTask('train', 'head -qc 2 /dev/gpu0 /dev/control | wc -c'), '4');
});

test('container options apply to a task', { skip }, async (t) => {
  await create(t, 'tuned', '--shm-size 8m --uts host --security-opt no-new-privileges');
  const state = await inTask('tuned', 'hostname; df -k /dev/shm; cat /proc/self/status');
  assert.match(state, /^(manager|worker-1)\n.* 8192 .*NoNewPrivs:\s+1/s);
});

test('a rotated secret reaches its service', { skip }, async (t) => {
  await write(MANAGER, '/run/password', 'one');
  await swarmctl('secret create pw /run/password');
  await create(t, 'reader', '--secret pw');
  await write(MANAGER, '/run/password', 'two');
  await swarmctl('secret rotate pw /run/password');
  assert.equal(await inTask('reader', 'cat /run/secrets/pw'), 'two');
});

test('an unready task resolves by its own name, but not in tasks.SERVICE', { skip }, async (t) => {
  await swarmctl('network create -d overlay back');
  await create(t, 'sick', '-d --network back --health-cmd false --health-start-period 1h');
  const lookUp = (name: string) =>
    inTask('sick', `nslookup -type=a -timeout=1 -retry=1 ${name} || true`);
  await converges(async () => assert.match(await lookUp('1.sick'), /^Address: 10\./m));
  assert.doesNotMatch(await lookUp('tasks.sick'), /^Address: 10\./m);
});

test("a stack's relative bind is copied, and container_name resolves", { skip }, async (t) => {
  const project = new ProjectDirectory();
  t.after(() => project.remove());
  const app = {
    image: image('nginx'),
    container_name: 'site',
    volumes: ['./page.html:/www/index.html:ro'],
    deploy: { update_config: { monitor: '100ms' } },
  };
  project.compose({ services: { app } });
  project.write('page.html', 'deployed');
  await swarmctl(`stack deploy -f ${project.file} keys`);
  t.after(() => swarmctl('stack rm keys'));
  project.write('page.html', 'edited later');
  const page = await converges(() => inTask('keys_app', 'timeout 5 wget -qO- http://site/'));
  assert.equal(page, 'deployed');
});

test('routes serve HTTPS on every node, and roll back with their service', { skip }, async (t) => {
  const project = new ProjectDirectory();
  t.after(() => project.remove());
  const deploy = { update_config: { monitor: '100ms' } };
  const routes = [{ host: 'shop.test', path: '/api', port: 80, strip_prefix: true }];
  project.compose({ services: { api: { image: image('whoami'), 'x-routes': routes, deploy } } });
  const flags = '--name shop --update-monitor 100ms --rollback-monitor 100ms --route shop.test:80';
  t.after(() => Promise.all([swarmctl('service rm shop'), swarmctl('stack rm routed')]));
  const [created, deployed] = await Promise.all([
    swarmctl(`service create ${flags} ${image('nginx')}`),
    swarmctl(`stack deploy -f ${project.file} routed`),
  ]);
  assert.match(created, /https:\/\/shop\.test\/? -> shop:80$/);
  assert.match(
    deployed,
    /x-routes: \+ shop\.test\/api.* -> routed_api:80\nStack routed is healthy/s,
  );
  project.write('root.pem', await swarmctl('cert root'));

  const assertResponse = async (url: string, expected: RegExp) => {
    const curl = `curl -isS --max-time 30 --noproxy * --cacert ${project.path}/root.pem ${url}`;
    for (const host of lab.hosts) {
      const node = ['--connect-to', `::${inUrl(lab.address(host))}:`];
      assert.match(await lab.verb('client', ...curl.split(' '), ...node), expected);
    }
  };
  await assertResponse('https://shop.test/', /Welcome/);
  await assertResponse('https://shop.test/api/', /^host=/m);
  await assertResponse('http://shop.test/a?b=c', /^location: https:\/\/shop\.test\/a\?b=c\r?$/im);

  await swarmctl(
    'service update --skip-response-check --route-rm shop.test --route-add store.test:80 shop',
  );
  await assertResponse('https://store.test/', /Welcome/);
  await converges(() => assertResponse('https://shop.test/', /^HTTP\S+ 404/));
  const rollback = await lab.tryExec(MANAGER, 'swarmctl', 'service', 'rollback', 'shop');
  assert.equal(rollback.code, 0, rollback.stderr);
  assert.match(rollback.stderr, /^Plan for service shop:.*shop\.test/s);
  await assertResponse('https://shop.test/', /Welcome/);
});

test('a published port refuses a client until its allow list has it', { skip }, async (t) => {
  const port = 'published=8099,target=80,allow=192.0.2.0/24';
  await swarmctl(
    `service create -d --name guarded --stop-signal KILL -p ${port} ${BUSYBOX} httpd -f -h /www`,
  );
  t.after(() => swarmctl('service rm guarded'));
  const url = `http://${inUrl(lab.address(MANAGER))}:8099/`;
  await converges(() => lab.exec(MANAGER, 'curl', '-gsS', '--connect-timeout', '1', url));
  const fromOutside = async () =>
    (await lab.client('curl', '-gs', '--connect-timeout', '1', url)).code;
  assert.equal(await fromOutside(), 28);
  await swarmctl(`service update -d --publish-add ${port},allow=${CLIENT_ADDRESS} guarded`);
  await converges(async () => assert.equal(await fromOutside(), 0));
});

test('a sleeping service wakes, and its failing canary is rolled back', { skip }, async (t) => {
  const service = new LoadedService(t, lab, 'preview');
  await service.create('--autoscale min=0,max=1,idle=5s --canary steps=50');
  await service.runs(0);
  await service.setRate(40);
  assert.deepEqual(await service.versions(20), ['1']);
  const { code, stderr } = await service.tryRun('service update --env-add FAIL_EVERY=1');
  assert.equal(code, 1);
  assert.match(stderr, /canary/);
  await service.runs(1);
  assert.deepEqual(await service.versions(20), ['1']);
});

test('a drain empties a node, and a rebalance uses it again', { skip }, async (t) => {
  await create(t, 'web', '--replicas 2');
  assert.deepEqual(await hostsOf('web'), [MANAGER, WORKER]);
  await swarmctl(`node drain --wait ${WORKER}`);
  await swarmctl(`node update --availability active ${WORKER}`);
  assert.deepEqual(await hostsOf('web'), [MANAGER, MANAGER]);
  await swarmctl('service rebalance web');
  await converges(async () => assert.deepEqual(await hostsOf('web'), [MANAGER, WORKER]));
});

test('a task stays with its volume, and moves with it', { skip }, async (t) => {
  // Without the volume, the scheduler would put the updated task on the idle manager.
  await create(t, 'crowd', '--constraint node.role==worker');
  await create(t, 'db', '--mount src=data,dst=/data --constraint node.role==worker');
  await inTask('db', 'echo one >/data/rows');
  await swarmctl('service update --force --constraint-rm node.role==worker db');
  assert.equal(await inTask('db', 'echo two >>/data/rows; cat /data/rows'), 'one\ntwo');
  assert.deepEqual(await hostsOf('db'), [WORKER]);

  await swarmctl(`volume move data --to ${MANAGER}`);
  await converges(async () => assert.deepEqual(await hostsOf('db'), [MANAGER]));
  assert.equal(await inTask('db', 'cat /data/rows'), 'one\ntwo');
});

test('a standby copy replaces a volume that its node has lost', { skip }, async (t) => {
  await create(t, 'ledger', '--mount src=books,dst=/data');
  await inTask('ledger', 'echo copied >/data/rows');
  const [home = ''] = await hostsOf('ledger');
  await swarmctl('volume update --standby 1h books');
  const refusal = async () => (await lab.trySwarmctl(MANAGER, 'volume', 'promote', 'books')).stderr;
  await converges(async () => assert.match(await refusal(), /books is intact/));
  assert.ok((await explainedUsage(lab, home)).has('Snapshots'));

  await lab.exec(home, 'rm', '-r', lab.stateFile(home, 'volumes/books/_data'));
  await swarmctl('service update -d --force --restart-delay 100ms ledger');
  await converges(async () => assert.match(await refusal(), /add --yes/));
  assert.match(await swarmctl('volume promote --yes books'), /loses all writes of the last \d/);
  assert.deepEqual(await hostsOf('ledger'), [home === WORKER ? MANAGER : WORKER]);
  assert.equal(await inTask('ledger', 'cat /data/rows'), 'copied');
  await swarmctl('volume update --no-standby books');
});

test('an import brings back the data of an export', { skip }, async (t) => {
  await create(t, 'wiki', '--mount src=pages,dst=/data --constraint node.role==worker');
  await inTask('wiki', 'echo saved >/data/page');
  await swarmctl('volume export pages -o /run/pages.tar');
  await inTask('wiki', 'echo later | tee /data/page /data/extra');
  await swarmctl('volume import pages --stop --force -i /run/pages.tar');
  assert.equal(await inTask('wiki', 'cat /data/*'), 'saved');
  assert.match(await swarmctl('volume kept --remove --yes pages'), /import.*Removed 1 kept copy/s);
  await assert.rejects(swarmctl('volume kept --remove --yes nope'), /no volume or kept copy/);
  assert.doesNotMatch(await swarmctl('volume ls --cluster -q'), /pages\.replaced/);
});

test('image garbage collection removes an unused image', { skip }, async () => {
  const images = () => lab.swarmctl(WORKER, 'images', '-q');
  await swarmctl(`service create --name brief --mode global-job ${BUSYBOX} true`);
  await swarmctl('service rm brief');
  assert.notEqual(await images(), '');
  const config = `${WORKER_CONFIG}image-gc-high-threshold: 0\nimage-gc-min-age: 0`;
  await converges(async () => assert.equal(await lab.swarmctl(WORKER, 'ps', '-aq'), ''));
  await write(WORKER, '/run/swarmd.yaml', config);
  await lab.exec(WORKER, 'sh', '-c', 'kill -HUP "$(cat /run/swarm/swarmd.pid)"');
  await converges(async () => assert.equal(await images(), ''));
});

test('the leader has metrics of its controllers, and no key keeps failing', { skip }, async () => {
  const scrape = ['curl', '-sS', '--unix-socket', '/run/swarm/swarmd.sock', 'http://d/metrics'];
  await converges(async () => {
    const text = await lab.exec(MANAGER, ...scrape);
    assert.match(text, /^swarm_controller_reconciles_total\{controller="allocator"\} [1-9]/m);
    assert.match(text, /^swarm_controller_queue_depth\{controller="cron"\} 0$/m);
    assert.doesNotMatch(text, /^swarm_controller_failing_keys\S* [1-9]/m);
  });
});

test('port-forward reaches an unpublished port on another node', { skip }, async (t) => {
  await swarmctl(
    `service create -d --name hidden --constraint node.role==worker ${image('nginx')}`,
  );
  t.after(() => swarmctl('service rm hidden'));
  await converges(() => swarmctl('--cluster exec hidden.1 wget -qO- 127.0.0.1'));
  const args = ['-H', lab.socket(MANAGER), 'port-forward', 'hidden', ':80'];
  const command = new Conversation(lab.file(MANAGER, 'bin/swarmctl'), args, process.env);
  t.after(() => command.signal('SIGTERM'));
  await command.says(/Forwarding/);
  const response = await fetch(`http://${/Forwarding (\S+)/.exec(command.output)?.[1]}`);
  assert.match(await response.text(), /Welcome/);
});

test('names resolve while the daemon is dead', { skip }, async (t) => {
  const onWorker = (line: string) => lab.swarmctl(WORKER, ...line.split(' '));
  await onWorker('network create --subnet 172.30.0.0/24 names');
  const id = await onWorker(`run -d --name me --network names --ip 172.30.0.9 ${BUSYBOX} sleep 1d`);
  await converges(() => lab.exec(WORKER, 'grep', '172.30.0.9', '/run/swarm/resolver/names.json'));
  await lab.verb('kill', WORKER);
  t.after(async () => {
    await lab.verb('restart', WORKER);
    await onWorker('rm -f me');
    await onWorker('network rm names');
  });
  const lookup = `dns.setServers(['127.0.0.11']); dns.resolve4('me', (e, [ip] = []) => console.log(e ?? ip))`;
  assert.equal(await lab.inNamespace(WORKER, id.slice(0, 12), 'node', '-e', lookup), '172.30.0.9');
});
