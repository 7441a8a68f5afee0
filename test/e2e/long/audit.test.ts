// @covers swarmd/audit swarmd/api/audit swarmctl/commands/system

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

test('records of changes outlive the manager that served them', { skip }, async () => {
  await swarmctl(`node promote ${WORKER}`);
  await converges(async () => assert.match(await swarmctl('node ls', WORKER), /Reachable/));
  const sleeper = { image: image('busybox'), init: true, command: ['sleep', '1d'] };
  const deploy = 'swarmctl stack deploy -d -f - shop'.split(' ');
  const { code, stderr } = await lab.tryExecWith(
    JSON.stringify({ services: { sleeper } }),
    WORKER,
    ...deploy,
  );
  assert.equal(code, 0, stderr);
  await swarmctl(
    `service create -d --init --replicas 0 --name api ${sleeper.image} sleep 1d`,
    WORKER,
  );
  await swarmctl('service scale -d api=1', WORKER);
  await swarmctl('volume create data', WORKER);
  await swarmctl(`volume export -o /srv/data.tar ${WORKER}/data`, WORKER);
  await swarmctl(`volume import --stop -i /srv/data.tar ${WORKER}/copy`, WORKER);
  const filters = ['object=shop', 'object=api', 'object=copy', 'outcome=ok'].flatMap((filter) => [
    '-f',
    filter,
  ]);
  const hasRecords = async () =>
    assert.deepEqual(
      (await audit(...filters)).filter((line) => !line.includes('dry run')),
      [
        'worker-1 root stack.deploy shop ok revision 0 → 1',
        `worker-1 root service.create api ok image ${sleeper.image}:latest`,
        'worker-1 root service.update api ok scale 0 → 1',
        'worker-1 root volume.hold worker-1/copy ok for volume.restore',
        'worker-1 root volume.restore worker-1/copy ok',
      ],
    );
  await hasRecords();

  // One of two managers: the quorum is lost too.
  await lab.verb('poweroff', WORKER);
  await hasRecords();
  await swarmctl('swarm recover --yes');
  await converges(() => swarmctl(`node rm --force ${WORKER}`));
  await hasRecords();

  await swarmctl('swarm backup -o /srv/swarm.tar');
  await swarmctl('leave --force');
  assert.deepEqual(await audit(...filters), []);
  await swarmctl(`swarm recover /srv/swarm.tar --yes --advertise-addr ${lab.address(MANAGER)}`);
  await hasRecords();
});
