// @covers worker/engine/container manager/workloads/orchestrator swarmd/api/routes/cluster

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { converges, image, Lab, noLab } from '../lab.ts';

/** Work that is meant to end: one-shot services, jobs that exit as their daemon stops, and a membership. */
const skip = noLab;
const WORKER = 'worker-1';
let lab: Lab;

before(async () => {
  if (!skip) lab = await Lab.up({ workers: 1 });
});
after(() => lab?.down());

const swarmctl = (...args: string[]) => lab.swarmctl(lab.manager, ...args);
const states = (name: string) => swarmctl('service', 'ps', '--format', '{{.CurrentState}}', name);
const onWorker = (script: string) => lab.exec(WORKER, 'sh', '-c', script);

test('a restart policy ends the restart loop of a command that exits with 0', {
  skip,
}, async () => {
  const deploy = (keys: string, ...flags: string[]) => {
    const service = `{ image: "${image('alpine')}", command: echo usage, ${keys} }`;
    const file = `services: { a: ${service}, b: ${service}, c: ${service} }`;
    return lab.tryExecWith(
      file,
      lab.manager,
      'swarmctl',
      'stack',
      'deploy',
      '-c',
      '-',
      ...flags,
      'app',
    );
  };
  await deploy('', '--detach');
  await converges(async () => assert.match(await states('app_c'), /Complete/));
  for (const keys of ['restart: "no"', 'restart: on-failure']) {
    const { code, stderr } = await deploy(keys, '--force');
    assert.equal(code, 0, stderr);
  }
});

for (const signal of ['TERM', 'KILL']) {
  test(`jobs that exit around a SIG${signal} of their daemon run once`, { skip }, async () => {
    const dir = `/run/${signal}`;
    await onWorker(`mkdir ${dir}`);
    // The exits are 100 ms apart, so the signal meets each cleanup at another step.
    const script =
      'echo >>/d/runs; until [ -e /d/go ]; do sleep 0.02; done; sleep 0.$N; touch /d/$N';
    await swarmctl(
      ...['service', 'create', '--detach', '--name', signal, '--mode', 'replicated-job'],
      ...['--replicas', '6', '--env', 'N={{.Task.Slot}}', '--constraint', 'node.role==worker'],
      ...['--mount', `type=bind,src=${dir},dst=/d`, image('alpine'), 'sh', '-c', script],
    );
    const ranOnce = async () => assert.equal(await onWorker(`wc -l <${dir}/runs`), '6');
    await converges(ranOnce);
    await onWorker(
      `touch ${dir}/go; until [ -e ${dir}/4 ]; do sleep 0.01; done; kill -${signal} "$(cat /run/swarm/swarmd.pid)"`,
    );
    await lab.verb('restart', WORKER);
    await converges(async () => assert.match(await states(signal), /^(Complete.*\n?){6}$/));
    await ranOnce();
  });
}

test('a node leaves right after its demotion', { skip }, async () => {
  await swarmctl('node', 'promote', WORKER);
  await converges(async () => assert.match(await lab.swarmctl(WORKER, 'node', 'ls'), /Reachable/));
  await swarmctl('node', 'demote', WORKER);
  await lab.exec(WORKER, 'docker', 'swarm', 'leave');
});
