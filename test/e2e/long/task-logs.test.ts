// @covers worker/engine/logs worker/agent/logs manager/workloads/logbroker swarmctl/monitor/logs

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { type CommandResult, converges, image, Lab, lines, noLab } from '../lab.ts';

/** The logs of removed tasks. The tests build on each other, and all tasks start on the worker. */
const skip = noLab;
const [MANAGER, WORKER] = ['manager', 'worker-1'];
const BUSYBOX = image('busybox');
const project = new ProjectDirectory();
const tokens = new Map<string, string>();
let lab: Lab;
let firstTask: string;

/** As `user`, or as root, in the project's directory. */
function attempt(line: string, user?: string): Promise<CommandResult> {
  const login = user
    ? [`SWARM_HOST=tcp://${lab.address(MANAGER)}:2378`, `SWARM_USER_TOKEN=${tokens.get(user)}`]
    : [];
  const script = `exec swarmctl ${user ? '--tlscacert ca.pem' : ''} ${line}`;
  return lab.tryExec(MANAGER, 'env', '-C', project.path, ...login, 'sh', '-c', script);
}

async function must(line: string, user?: string): Promise<string> {
  const { code, stdout, stderr } = await attempt(line, user);
  assert.equal(code, 0, `${line}: ${stdout}${stderr}`);
  return stdout.trim();
}

/** The lines of a command that has nothing to warn of. */
async function quiet(line: string, user?: string): Promise<string[]> {
  const { code, stdout, stderr } = await attempt(line, user);
  assert.deepEqual([code, stderr], [0, ''], line);
  return lines(stdout.trim());
}

function compose(version: number, { role = 'worker', migration = 'true' } = {}): void {
  const web = {
    image: BUSYBOX,
    stop_signal: 'KILL',
    command: ['sh', '-c', `echo start v${version}; echo ERROR v${version}; exec sleep 1d`],
    pre_start: [{ command: ['sh', '-c', `echo migrate v${version}; ${migration}`] }],
    deploy: {
      update_config: { monitor: '100ms' },
      placement: { constraints: [`node.role==${role}`] },
    },
  };
  project.compose({ name: 'shop', services: { web } });
}

async function deploy(...args: Parameters<typeof compose>): Promise<void> {
  compose(...args);
  await must('stack deploy', 'shop');
  await converges(async () => assert.equal(lines(await must('service ps -q shop_web')).length, 1));
}

before(async () => {
  if (skip) return;
  process.env['SWARMD_FLAGS'] = '--user-api-addr :2378 --task-log-service-count 4';
  lab = await Lab.up({ workers: 1 });
  await must('swarm update --task-history-limit 1');
  for (const name of ['shop', 'blog']) {
    await must(`user create ${name} --role deployer --stack ${name} --no-certificate`);
    tokens.set(name, await must(`user token create ${name}`));
  }
  project.write('ca.pem', await must('ca'));
});
after(async () => {
  await lab?.down();
  project.remove();
});

test('a follower gets each line once, while tasks come and go', { skip }, async () => {
  await deploy(1);
  firstTask = await must('service ps -q --no-trunc shop_web');
  const follower = lab.talk(MANAGER, ...'swarmctl service logs -f --raw shop_web'.split(' '));
  await follower.says(/ERROR v1/);
  await deploy(2);
  compose(3, { migration: 'exit 1' });
  assert.notEqual((await attempt('stack deploy', 'shop')).code, 0);
  await deploy(4, { role: 'manager' });
  await follower.says(/ERROR v4/);
  follower.signal('SIGINT');
  const expected = [1, 2, 4].flatMap((version) => [`start v${version}`, `ERROR v${version}`]);
  assert.deepEqual(lines(follower.output.trim()), expected);
  assert.deepEqual(await quiet('service logs --raw shop_web'), expected);
});

test('kept logs survive a crash, and are searched on their node', { skip }, async () => {
  await lab.verb('kill', WORKER);
  await lab.verb('restart', WORKER);
  const logs = (flags: string) => quiet(`service logs --raw ${flags} shop_web`);
  await converges(async () =>
    assert.deepEqual(await logs('--grep ERR'), ['ERROR v1', 'ERROR v2', 'ERROR v4']),
  );
  assert.deepEqual(await logs(`--grep '(?i)^START v[12]$' --tail 1`), ['start v2']);
  const [time] = (await logs('-t --grep "start v2"')).map((line) => line.split(' ')[0]);
  const before = new Date(Date.parse(time ?? '') - 1).toISOString();
  assert.deepEqual(await logs(`--since ${before} --grep start`), ['start v2', 'start v4']);
  assert.deepEqual(await logs(`--until ${before} --tail 1`), ['ERROR v1']);
  assert.deepEqual(await logs('--follow --tail 1 --grep v4 --until $(($(date +%s) + 3))'), [
    'ERROR v4',
  ]);
  assert.match(
    (await attempt('service logs --grep "a(" shop_web')).stderr,
    /not a regular expression/,
  );
});

test('a past task is found by its ID, by its owner alone', { skip }, async () => {
  const short = firstTask.slice(0, 12);
  const expected = ['start', 'ERROR'].map(
    (word) => `shop_web.1.${short}@${WORKER}    | ${word} v1`,
  );
  for (const line of [`service logs ${firstTask}`, `service logs ${short}`, `stack logs ${short}`])
    assert.deepEqual(await quiet(line, 'shop'), expected);
  for (const line of [`service logs ${short}`, 'stack logs shop']) {
    const { stdout, stderr } = await attempt(line, 'blog');
    assert.deepEqual([stdout, /blog/.test(stderr)], ['', true], stderr);
  }
  assert.match(
    (await attempt('service logs zzzzzzzz')).stderr,
    /^no such task or service: zzzzzzzz/,
  );
});

test("a stack's logs have its failed migration and its one-off jobs", { skip }, async () => {
  await must('stack run --rm web echo report', 'shop');
  await converges(async () =>
    assert.equal(await must('service ls -q -f label=swarm.stack.one-off'), ''),
  );
  const expected = [
    'migrate v1',
    'start v1',
    'migrate v2',
    'start v2',
    'migrate v3',
    'migrate v4',
    'start v4',
    'report',
  ];
  assert.deepEqual(await quiet(`stack logs --raw --grep '^[a-z]' web`, 'shop'), expected);
});

test('the Docker CLI gets the tasks that it can name, or all with --raw', { skip }, async () => {
  const named = await lab.docker(MANAGER, ['service', 'logs', 'shop_web']);
  const texts = named.stdout.match(/(?<=\| ).*/g);
  assert.deepEqual([named.code, texts], [0, ['start v4', 'ERROR v4']], named.stderr);
  assert.match(
    (await lab.docker(MANAGER, ['service', 'logs', '--raw', 'shop_web'])).stdout,
    /start v1/,
  );
});

test("a removed stack's logs stay its own", { skip }, async () => {
  await must('stack down', 'shop');
  assert.deepEqual(await quiet('stack logs --raw --grep "migrate v3"', 'shop'), ['migrate v3']);
  assert.equal((await quiet('service logs --grep start shop_web', 'shop')).length, 3);
  await must(
    `service create --name shop_web --label com.docker.stack.namespace=blog ${BUSYBOX} sh -c 'echo new; sleep 1d'`,
  );
  assert.deepEqual(await quiet('service logs --raw shop_web', 'blog'), ['new']);
  assert.deepEqual(await quiet('stack logs --raw blog', 'blog'), ['new']);
});

test('what has expired or was rotated is named, if the request reaches it', { skip }, async () => {
  const create = 'service create -d --constraint node.role==worker';
  await must(`${create} --name loop --restart-delay 10ms ${BUSYBOX} sh -c 'echo crash; exit 1'`);
  await converges(async () =>
    assert.match(
      (await attempt('service logs loop')).stderr,
      /^WARNING: logs of loop from before .* limit.*worker-1\)$/,
    ),
  );
  await quiet('service logs --tail 1 loop');
  assert.equal((await quiet('stack logs --grep start shop')).length, 3);

  await must(
    `${create} --name chatty --log-driver local --log-opt max-size=2k --log-opt max-file=2 ${BUSYBOX} sh -c 'seq 500; sleep 1d'`,
  );
  await converges(async () =>
    assert.deepEqual(await quiet('service logs --raw --tail 1 chatty'), ['500']),
  );
  assert.match(
    (await attempt('service logs chatty')).stderr,
    /^WARNING: lines of task .* were rotated away/,
  );
  await must('service rm loop chatty');
});

test('a node that is down is named, and one that leaves deletes its logs', { skip }, async () => {
  await lab.verb('kill', WORKER);
  await converges(async () => {
    const { code, stdout, stderr } = await attempt('stack logs --raw --grep start shop');
    assert.deepEqual([code, stdout.trim()], [0, 'start v4']);
    assert.match(stderr, /^WARNING: node worker-1 (is down|does not respond)/);
  });
  await lab.verb('restart', WORKER);
  const kept = lab.stateFile(WORKER, 'task-logs');
  assert.ok(existsSync(kept), 'no logs are kept');
  await converges(() => lab.swarmctl(WORKER, 'swarm', 'leave'));
  assert.ok(!existsSync(kept), 'logs are left');
});
