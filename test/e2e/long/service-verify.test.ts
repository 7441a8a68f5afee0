// @covers swarmctl/service/progress

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { image, Lab, noLab } from '../lab.ts';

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

/** The period that a successful command announced first. */
function verifySeconds({ code, stdout, stderr }: Awaited<ReturnType<typeof swarmctl>>): number {
  assert.equal(code, 0, stderr);
  return Number(/verify: Waiting (\d+) seconds/.exec(stdout)?.[1]);
}

test('ready tasks are verified for 2 s, others for the monitor period', { skip }, async () => {
  const results = await Promise.all([
    create('--name listens --publish 8080:80', SERVER),
    create('--name healthy --health-cmd true --health-interval 200ms', SERVER),
    create('--name unchecked', SERVER),
    create('--name wrong-port --publish 8081:81', SERVER),
    create('--name monitored --publish 8082:80 --update-monitor 3s', SERVER),
  ]);
  assert.deepEqual(results.map(verifySeconds), [2, 2, 5, 5, 3]);
  assert.equal(verifySeconds(await swarmctl('service scale listens=2')), 2);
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
