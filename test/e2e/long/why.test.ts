// @covers manager/health/findings swarmctl/commands/why.ts

import assert from 'node:assert/strict';
import { after, before, type TestContext, test } from 'node:test';
import type { Diagnosis } from '../../../common/api/health/findings.ts';
import { converges, image, Lab, noLab } from '../lab.ts';

const skip = noLab;
const MANAGER = 'manager';
const WORKER = 'worker-1';
const IDLE = 'exec sleep 3600';
/** Fills memory in the shell itself. */
const HOG = 'x=a; while :; do x=$x$x; done';
const SLOW_RESTARTS = '--restart-delay 1h';
let lab: Lab;

before(async () => {
  if (!skip) lab = await Lab.up({ managers: 1, workers: 1 });
});
after(() => lab?.down());

const swarmctl = (line: string, ...rest: string[]) =>
  lab.swarmctl(MANAGER, ...line.split(' '), ...rest);

function create(name: string, flags: string, script = IDLE, ...quotedFlags: string[]) {
  const args = `service create -d --init --name ${name} ${flags}`.trim().split(' ');
  return lab.trySwarmctl(MANAGER, ...args, ...quotedFlags, image('busybox'), 'sh', '-c', script);
}

/** Waits until the output, unwrapped, matches all patterns; returns the exit code. */
async function why(t: TestContext, ref: string, ...patterns: RegExp[]): Promise<number> {
  const { stdout, code } = await converges(async () => {
    const result = await lab.trySwarmctl(MANAGER, 'why', ...(ref ? [ref] : []));
    const text = `${result.stdout}${result.stderr}`.replace(/\s+/g, ' ');
    for (const pattern of patterns) assert.match(text, pattern);
    return result;
  });
  t.diagnostic(`$ swarmctl why ${ref}\n${stdout}`);
  return code;
}

test('healthy objects say so', { skip }, async (t) => {
  await create('web', '--mode global', `echo "hello from $(hostname)"; ${IDLE}`);
  assert.equal(await why(t, 'web', /^service web is healthy: 2\/2 tasks running$/), 0);
  await why(t, `web.${WORKER}`, /^task web.worker-1 is healthy/);
  await why(t, WORKER, /^node worker-1 is healthy/);
  await why(t, '', /^swarm is healthy: 2\/2 nodes ready/);
  assert.equal(await why(t, 'nothing', /no such service, task or node: nothing/), 1);
  await create('slow', '--health-cmd false --health-start-period 1h', `echo warming up; ${IDLE}`);
});

test('pending tasks', { skip }, async (t) => {
  const typo = /unknown attribute node.label.zone, did you mean node.labels.zone\?/;
  assert.match((await create('typo', '--constraint node.label.zone==a')).stderr, typo);
  assert.equal(await why(t, 'typo', typo, /\(constraint\): wanted node.label.zone==a/), 1);
  assert.match(await swarmctl('service ps --no-trunc typo'), typo);
  const update = 'service update -d --constraint-add node.hostnam==a typo'.split(' ');
  assert.match((await lab.trySwarmctl(MANAGER, ...update)).stderr, /did you mean node.hostname/);
  await create('large', '--reserve-memory 4096g');
  await why(t, 'large.1', /\(reservation\): wanted 4 TiB, found [\d.]+ GiB free/);
  await swarmctl('service rm typo large');
});

test('tasks that crash, run out of memory or are unhealthy', { skip }, async (t) => {
  await create('crash', '--restart-delay 2s', 'echo starting; echo no config >&2; exit 3');
  await why(t, 'crash', /exited with code 3/, /failures in a row/, /\| no config/);
  await swarmctl('service rm crash');

  const limited = `--limit-memory 16m ${SLOW_RESTARTS}`;
  await create('oom', limited, HOG);
  await create('parent', limited, `sh -c '${HOG}'; exit 1`);
  await create('survivor', limited, `sleep 3; sh -c '${HOG}'; ${IDLE}`);
  const check = ['--health-cmd', 'echo database is locked; exit 2'];
  await create('sick', `--health-interval 1s --health-retries 1 ${SLOW_RESTARTS}`, IDLE, ...check);
  await why(t, 'oom', /ran out of memory/, /limit 16MiB\): task: non-zero exit \(137\)/);
  assert.match(await swarmctl('service ps oom'), /OOM kill/);
  await why(t, 'parent', /ran out of memory/, /non-zero exit \(1\)/);
  assert.equal(await why(t, 'survivor', /lost a process to the OOM killer/), 0);
  await why(t, 'sick', /health check exited with 2: database is locked/);
  await swarmctl('service rm oom parent survivor sick');
});

test('rejected tasks', { skip }, async (t) => {
  await swarmctl(
    `service create -d --name image ${SLOW_RESTARTS} --no-resolve-image`,
    image('none'),
  );
  await create('mount', `--mount type=bind,src=/missing,dst=/data ${SLOW_RESTARTS}`);
  const release = await lab.occupy(WORKER, 8099);
  const port = '--publish mode=host,published=8099,target=80';
  await create('port', `${port} --constraint node.hostname==${WORKER} ${SLOW_RESTARTS}`);
  await why(t, 'image', /the image is not available/);
  await why(t, 'mount', /a mount failed/, /\/missing/);
  await why(t, 'port', /a host port is in use/, /8099/);
  await swarmctl('service rm image mount port');
  await release();
});

test('exhausted restarts and failed jobs', { skip }, async (t) => {
  await create('tired', '--restart-max-attempts 1 --restart-delay 100ms', 'exit 4');
  await create('job', '--mode replicated-job --restart-condition none', 'echo bad input; exit 5');
  await why(t, 'tired', /code 4; the limit of 1 restart is reached/);
  await why(t, 'job', /exited with code 5/, /\| bad input/);
  await swarmctl('service rm tired job');
});

test('a failed run of a cron job', { skip }, async (t) => {
  const schedule = ['--schedule', '0 0 29 2 *'];
  await create(
    'nightly',
    '--mode cron --restart-condition none',
    'echo no bucket; exit 7',
    ...schedule,
  );
  await why(t, 'nightly', /is healthy: no run yet, next at/);
  await lab.trySwarmctl(MANAGER, 'job', 'run', 'nightly');
  await why(t, 'nightly', /run 1 failed: task: non-zero exit \(7\)/, /\| no bucket/);
  await swarmctl('service rm nightly');
});

test('paused and rolled-back updates', { skip }, async (t) => {
  const script = `[ -z "$BAD" ] || { echo bad release; exit 6; }; ${IDLE}`;
  for (const action of ['pause', 'rollback']) {
    const flags = `--update-failure-action ${action} --update-monitor 1m --rollback-monitor 1s`;
    await create(action, `${flags} ${SLOW_RESTARTS}`, script);
    await why(t, action, /is healthy/);
    await swarmctl(`service update -d --env-add BAD=1 ${action}`);
  }
  const culprit = 'task \\w{12} \\(\\w+.1 on \\S+\\) exited with code 6';
  await why(t, 'pause', RegExp(`the update is paused: ${culprit}`), /\| bad release/);
  await why(t, 'rollback', RegExp(`was rolled back: ${culprit}`), /\| bad release/);
  await swarmctl('service rm pause rollback');
});

test('a slow start', { skip }, async (t) => {
  await why(t, 'slow', /WARNING: .* waiting for the health check/, /\| warming up/);
  await swarmctl('service rm slow');
});

test('full and drained nodes', { skip }, async (t) => {
  const format = '{{.Description.Resources.NanoCPUs}}';
  const cpus = Number(await swarmctl(`node inspect ${WORKER} --format`, format)) / 1e9;
  await create('greedy', `--reserve-cpu ${cpus} --constraint node.hostname==${WORKER}`);
  await why(t, WORKER, /the node is full/, /CPUs are reserved/);
  await swarmctl(`node update --availability drain ${WORKER}`);
  await why(t, '', /node worker-1: the node is drained/, /greedy.1 cannot be scheduled/);
  await swarmctl('service rm greedy');
  await swarmctl(`node update --availability active ${WORKER}`);
  await why(t, '', /is healthy/);
});

test('a pinned volume blocks a drain, and its task waits for the node', { skip }, async (t) => {
  await create('db', `--mount src=data,dst=/data --constraint node.hostname==${WORKER}`);
  await why(t, 'db', /is healthy/);
  await swarmctl(`node drain ${WORKER}`);
  await why(t, WORKER, /the drain is blocked/, /volume data/);
  await swarmctl(`node update --availability drain ${WORKER}`);
  await why(t, 'db', /db.1 must wait: volume data is on worker-1, which is drained/);
  await swarmctl(`node update --availability active ${WORKER}`);
  await why(t, '', /is healthy/);
  await swarmctl('service rm db');
});

for (const [fault, repair] of [
  ['partition', 'heal'],
  ['freeze', 'thaw'],
] as const) {
  test(`service logs ends after a ${fault}, and names the node`, { skip }, async (t) => {
    const assertLogsEnd = async () => {
      const results = await Promise.all([
        lab.trySwarmctl(MANAGER, 'service', 'logs', 'web'),
        lab.docker(MANAGER, ['service', 'logs', 'web']),
      ]);
      for (const { stdout, stderr } of results) {
        assert.match(stdout, /@manager +\| hello/);
        assert.match(stderr, /incomplete log stream.* node worker-1 /);
        t.diagnostic(stderr);
      }
    };
    await lab.verb(fault, WORKER);
    try {
      await assertLogsEnd();
      await why(t, WORKER, /the node is down/, /Since: /);
      await assertLogsEnd();
    } finally {
      await lab.verb(repair, WORKER);
    }
    await why(t, 'web', /is healthy: 2\/2/);
  });
}

test('an unreachable manager and a lost quorum', { skip }, async (t) => {
  await lab.verb('add', 'manager');
  await swarmctl(`node promote ${WORKER}`);
  const third = (await swarmctl('node ls --format {{.Hostname}}'))
    .split('\n')
    .find((host) => host !== MANAGER && host !== WORKER);
  assert.ok(third, 'the added manager is missing');
  await lab.reach(MANAGER, WORKER, third);
  await lab.verb('kill', WORKER);
  await why(t, WORKER, /the leader cannot reach this manager/, /one more failure loses the quorum/);
  await lab.verb('kill', third);
  await why(t, '', /the swarm has no leader/, /a quorum is 2 of 3 managers/);
  const { stdout } = await lab.trySwarmctl(MANAGER, 'why', '--format', 'json', 'web');
  assert.equal((JSON.parse(stdout) as Diagnosis).findings[0]?.kind, 'quorum-lost');
});
