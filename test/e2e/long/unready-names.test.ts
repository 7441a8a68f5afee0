// @covers netdriver/resolver netdriver/records

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { converges, image, Lab, lines, noLab } from '../lab.ts';

const skip = noLab;
const PORT = 8080;
let lab: Lab;

before(async () => {
  if (skip) return;
  lab = await Lab.up({ managers: 1, workers: 1 });
  await swarmctl('network', 'create', '-d', 'overlay', '--attachable', 'back');
  const client = ['--name', 'client', '--network', 'back', image('busybox'), 'sleep', '3600'];
  await swarmctl('run', '--detach', ...client);
});
after(() => lab?.down());

const swarmctl = (...args: string[]) => lab.swarmctl(lab.manager, ...args);
const inClient = (...command: string[]) =>
  lab.trySwarmctl(lab.manager, 'exec', 'client', ...command);

/** Two replicas, one on each node, with the hostnames `NAME-1` and `NAME-2`. */
function create(name: string, healthCmd: string, ...flags: string[]): Promise<string> {
  return swarmctl(
    ...['service', 'create', '--detach', '--name', name, '--network', 'back', '--replicas', '2'],
    ...['--replicas-max-per-node', '1', '--hostname', `${name}-{{.Task.Slot}}`],
    ...['--health-cmd', healthCmd, '--health-interval', '1s', '--health-retries', '1000'],
    ...['--stop-grace-period', '1s', ...flags, image('whoami')],
  );
}

async function resolve(name: string): Promise<string[]> {
  const { stdout } = await inClient('nslookup', '-type=a', '-timeout=1', '-retry=1', name);
  return lines(stdout).flatMap((line) => /^Address: (10\.[\d.]+)$/.exec(line)?.[1] ?? []);
}

test('tasks whose health depends on each other become healthy', { skip }, async () => {
  await create('db', 'wget -qO- http://db-1/ && wget -qO- http://db-2/');
  await converges(async () => assert.equal((await resolve('tasks.db')).length, 2));
});

test('unhealthy tasks are reachable by their own names only', { skip }, async () => {
  await create('sick', 'false', '--publish', `${PORT}:80`);
  for (const name of ['sick-1', 'sick-2', '1.sick', '2.sick']) {
    await converges(async () => {
      const { stdout } = await inClient('timeout', '5', 'wget', '-qO-', `http://${name}/`);
      assert.match(stdout, /host=sick-\d/, name);
    });
  }
  assert.deepEqual([await resolve('sick'), await resolve('tasks.sick')], [[], []]);
  await assert.rejects(lab.http(lab.manager, PORT));
});

test('the option adds them to tasks.SERVICE, and to nothing else', { skip }, async () => {
  const update = ['service', 'update', '--detach', '--update-parallelism', '0', 'sick'];
  await swarmctl(...update, '--dns-include-unready');
  await converges(async () => assert.equal((await resolve('tasks.sick')).length, 2));
  assert.deepEqual(await resolve('sick'), []);
  await assert.rejects(lab.http(lab.manager, PORT));

  await swarmctl(...update, '--dns-include-unready=false');
  await converges(async () => assert.deepEqual(await resolve('tasks.sick'), []));
});
