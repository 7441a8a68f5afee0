import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { converges, image, Lab, lines, noLab } from '../lab.ts';

const skip = noLab;
const MANAGER = 'manager';
const WORKER = 'worker-1';
const CLUSTER = '-H unix:///run/swarm/cluster.sock';
const FORMAT = '{{.Node}} {{.User}} {{.Action}} {{.Object}} {{.Outcome}} {{.Detail}}';
let lab: Lab;

before(async () => {
  if (!skip) lab = await Lab.up({ managers: 1, workers: 1 });
});
after(() => lab?.down());

const swarmctl = (line: string, host = MANAGER) => lab.swarmctl(host, ...line.split(' '));
const audit = async (...args: string[]) =>
  lines(await lab.swarmctl(MANAGER, 'audit', '--format', FORMAT, ...args)).map((l) => l.trim());

test('a manager shows the changes and execs of all nodes, without secrets', { skip }, async (t) => {
  const busybox = image('busybox');
  await swarmctl(`service create -d --init --name web -e A=canary ${busybox} sleep 3600`);
  await swarmctl('service scale -d web=2');
  await swarmctl('service update -d --env-add B=canary web');
  await swarmctl('service rollback -d web');
  await swarmctl('service rm web');
  assert.deepEqual(await audit('-f', 'object=web'), [
    `manager root service.create web ok image ${busybox}:latest`,
    'manager root service.update web ok scale 1 → 2',
    'manager root service.update web ok env',
    'manager root service.update web ok rollback, env',
    'manager root service.remove web ok',
  ]);

  await swarmctl(`run -d --init --name box ${busybox} sleep 3600`, WORKER);
  await swarmctl(`${CLUSTER} exec -e C=canary box echo canary /etc`);
  assert.deepEqual(await audit('-f', 'object=box', '-f', 'outcome=ok'), [
    `worker-1 root container.create box ok image ${busybox}`,
    'worker-1 root container.start box ok',
    'manager root container.exec worker-1/box ok echo *** /etc',
    'manager root exec.start worker-1/box ok echo *** /etc',
  ]);
  const until = new Date(Date.now() + 2_000).toISOString();
  const followed = await swarmctl(`audit --follow -n 1 --until ${until}`);
  assert.match(followed, /^\S+Z +manager +root +exec.start +worker-1\/box +ok +echo/);
  t.diagnostic(`\n${await swarmctl('audit')}`);
  const files = await lab.exec(MANAGER, 'sh', '-c', 'cat /var/lib/swarm/audit/*');
  assert.match(files, /"From":"uid=0"/);
  assert.doesNotMatch(files, /canary|SWMTKN/);
});

test('an unreachable node is named, and its records survive a crash', { skip }, async () => {
  const records = await audit();
  await lab.verb('kill', WORKER);
  const { stderr } = await lab.trySwarmctl(MANAGER, 'audit');
  assert.match(stderr, /Warning: node worker-1: its records are missing/);
  await lab.verb('restart', WORKER);
  await converges(async () => assert.deepEqual(await audit(), records));
});
