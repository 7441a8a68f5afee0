// @covers swarmctl/service/progress

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { TaskObject } from '../../../common/api/docker/objects.ts';
import { image, Lab, lines, noLab } from '../lab.ts';

const skip = noLab;
const MANAGER = 'manager';
const SERVER = 'exec httpd -f -p 80';
let lab: Lab;

before(async () => {
  if (!skip) lab = await Lab.up({ managers: 1, workers: 0 });
});
after(() => lab?.down());

const swarmctl = (line: string, ...rest: string[]) =>
  lab.trySwarmctl(MANAGER, ...line.split(' '), ...rest);

const create = (flags: string, script: string) =>
  swarmctl(`service create --init ${flags}`, image('busybox'), 'sh', '-c', script);

/** The command announces what is left of the period, which a late poll shortens. */
async function assertVerified(name: string, seconds: number, command: ReturnType<typeof swarmctl>) {
  const { code, stdout, stderr } = await command;
  const endedAt = Date.now();
  assert.equal(code, 0, stderr);
  for (const [line, left] of stdout.matchAll(/verify: Waiting (\d+) seconds/g))
    assert.ok(Number(left) <= seconds, `${name}: ${line}`);
  const ids = lines((await swarmctl(`service ps -q ${name}`)).stdout);
  const tasks: TaskObject[] = JSON.parse((await swarmctl('inspect --type task', ...ids)).stdout);
  for (const { Status } of tasks)
    assert.ok(endedAt - Date.parse(Status.Timestamp) >= seconds * 1_000, `${name} ended early`);
}

test('ready tasks are verified for 2 s, others for the monitor period', { skip }, async () => {
  const cases = [
    ['listens', 2, ' --publish 8080:80'],
    ['healthy', 2, ' --health-cmd true --health-interval 200ms'],
    ['unchecked', 5, ''],
    ['wrong-port', 5, ' --publish 8081:81'],
    ['monitored', 3, ' --publish 8082:80 --update-monitor 3s'],
  ] as const;
  await Promise.all(
    cases.map(([name, seconds, flags]) =>
      assertVerified(name, seconds, create(`--name ${name}${flags}`, SERVER)),
    ),
  );
  await assertVerified('listens', 2, swarmctl('service scale listens=2'));
});

test('a task that listens and then crashes does not count as converged', { skip }, async () => {
  // Only the first task crashes, so that the command ends.
  const script = `[ -e /data/ran ] && ${SERVER}; touch /data/ran; httpd -p 80; sleep 0.3; exit 1`;
  const flags = '--name flaky --publish 8083:80 --restart-delay 1s --mount src=flaky,dst=/data';
  const { stdout } = await create(flags, script);
  assert.match(stdout, /Waiting 5 seconds[\s\S]*converged/);
});

test('an update fails the command when its task crashes after it was ready', { skip }, async () => {
  await create('--name updated --publish 8084:80', SERVER);
  const crash = `sh -c 'httpd -p 80; sleep 3; exit 1'`;
  const { code, stderr } = await swarmctl('service update updated --args', crash);
  assert.equal(code, 1);
  assert.match(stderr, /service update paused/);
});
