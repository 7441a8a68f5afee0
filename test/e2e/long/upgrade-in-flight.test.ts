// @covers manager/model/releases manager/workloads/orchestrator manager/workloads/canary
// @covers manager/stacks/rollout manager/workloads/releases

// 0.4.0 stores no releases, so an upgrade derives them from updates that have not ended.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { checkoutOf, noHistory } from '../../compat/checkout.ts';
import { RELEASE_0_4_0 } from '../../compat/releases.ts';
import { converges, image, inUrl, Lab, lines, mustSucceed, noLab, QUICK } from '../lab.ts';
import { NODE_MOUNTS } from '../node-mounts.ts';
import { installOn, inTasks, runningContainers, waitUntilReady } from '../upgrade-steps.ts';

/** Answers with `$RELEASE`. The release `bad` does so with 500, and `crash` exits. */
const SERVER = `
  const { RELEASE } = process.env;
  if (RELEASE === 'crash') process.exit(1);
  require('http')
    .createServer((_, response) => response.writeHead(RELEASE === 'bad' ? 500 : 200).end(RELEASE))
    .listen(80);`;
const FLAGS = `${QUICK.join(' ')} --rollback-monitor 100ms --restart-delay 1s --update-response-timeout 2s`;
const CANARY = '--canary steps=0,interval=5s,manual';
const BAD = '--env-add RELEASE=bad';

/** By service: the flags of its creation and of its update, and what runs during the upgrade. */
const PAUSED = {
  paused: ['--replicas 2', BAD, 'v1 v1'],
  published: ['--replicas 2', `${BAD} --publish-add 8093:80`, 'v1 v1'],
  replaced: ['--update-order stop-first', BAD, 'bad'],
} as const;
const CANARIES = ['promoted', 'aborted'];

let lab: Lab;

const swarmctl = (line: string, ...rest: string[]) =>
  lab.swarmctl(lab.manager, ...line.split(' '), ...rest);
const inspect = (name: string, field: string) =>
  swarmctl(`service inspect ${name} -f`, `{{${field}}}`);
const runningTasks = async (name: string) =>
  lines(await swarmctl(`service ps -q --filter desired-state=running ${name}`)).sort();

async function create(name: string, flags: string): Promise<void> {
  const line = `service create -q --name ${name} --route ${name}.test:80,tls=off -e RELEASE=v1`;
  await swarmctl(
    `${line} ${FLAGS} ${flags}`,
    ...NODE_MOUNTS,
    image('busybox'),
    '/node',
    '-e',
    SERVER,
  );
}

/** `web` waits for `api`, whose second release is healthy once it has the file `/ready`. */
async function deployStack(RELEASE: string, ...flags: string[]): Promise<void> {
  const common = {
    image: image('busybox'),
    command: ['sleep', '1d'],
    environment: { RELEASE },
    stop_signal: 'KILL',
    deploy: { update_config: { order: 'start-first', monitor: '100ms' } },
  };
  const check = RELEASE === 'v1' ? 'true' : 'test -e /ready';
  const services = {
    api: { ...common, healthcheck: { test: check, interval: '1s', start_period: '15m' } },
    web: { ...common, depends_on: { api: { condition: 'service_healthy' } } },
  };
  const command = ['swarmctl', 'stack', 'deploy', '-c', '-', ...flags, 'shop'];
  mustSucceed(
    await lab.tryExecWith(JSON.stringify({ services }), lab.manager, ...command),
    command,
  );
}

/** Asks the containers, and not the managers' records. */
function assertRuns(name: string, releases: string): Promise<void> {
  return converges(async () => {
    const found = await inTasks(lab, name, 'echo $RELEASE');
    assert.equal(
      found
        .map((line) => line.split(' ')[1])
        .sort()
        .join(' '),
      releases,
    );
  });
}

function assertState(name: string, state: string): Promise<void> {
  return converges(async () => assert.equal(await inspect(name, '.UpdateStatus.State'), state));
}

function assertServes(name: string, release: string): Promise<void> {
  const curl = [
    'curl',
    '-sm5',
    '-H',
    `Host: ${name}.test`,
    `http://${inUrl(lab.address(lab.manager))}/`,
  ];
  return converges(async () => assert.equal((await lab.client(...curl)).stdout, release));
}

async function assertInFlight(): Promise<void> {
  for (const [name, [, , releases]] of Object.entries(PAUSED)) {
    await assertState(name, 'paused');
    await assertRuns(name, releases);
  }
  for (const name of CANARIES) {
    await converges(async () =>
      assert.match(await inspect(name, '.CanaryStatus.Phase'), /awaiting/),
    );
    await assertRuns(name, 'v1 v2');
    await assertServes(name, 'v1');
  }
  await assertRuns('shop_api', 'v1 v2');
  await assertRuns('shop_web', 'v1');
}

// The first test upgrades the cluster for the others.
describe('from 0.4.0', { skip: noLab ?? noHistory(RELEASE_0_4_0.commit) }, () => {
  before(async () => {
    lab = await Lab.up({ managers: 2, workers: 1, checkout: checkoutOf(RELEASE_0_4_0.commit) });
    await swarmctl('swarm update --dispatcher-heartbeat 20s');
    for (const [name, [flags, change]] of Object.entries(PAUSED)) {
      await create(name, flags);
      await swarmctl(`service update -d ${change} ${name}`);
    }
    for (const name of CANARIES) {
      await create(name, CANARY);
      await swarmctl(`service update -d --env-add RELEASE=v2 ${name}`);
    }
    await deployStack('v1');
    await deployStack('v2', '-d');
    // 0.4.0 also checks, and stops, the first restart after the pause.
    await converges(async () =>
      assert.match(await swarmctl('service ps replaced'), /Failed[\s\S]*Failed/),
    );
    await assertInFlight();
  });
  after(() => lab?.down());

  test('the upgrade restarts no task, and ends no update', async () => {
    const containers = await runningContainers(lab);
    for (const host of lab.hosts) {
      await installOn(lab, host);
      await waitUntilReady(lab);
    }
    await assertInFlight();
    assert.deepEqual(await runningContainers(lab), containers);
  });

  test('the stack deploy completes, and can be rolled back', async () => {
    await inTasks(lab, 'shop_api', '[ $RELEASE = v1 ] || touch /ready');
    for (const name of ['shop_api', 'shop_web']) await assertRuns(name, 'v2');
    await converges(async () =>
      assert.match(await swarmctl('stack history shop'), /^2\b.*deployed/m),
    );
    await swarmctl('stack rollback shop');
    for (const name of ['shop_api', 'shop_web']) await assertRuns(name, 'v1');
  });

  test('a paused update scales with the accepted release, and rolls back in place', async () => {
    await swarmctl('service scale -d paused=3');
    await assertRuns('paused', 'v1 v1 v1');
    const tasks = await runningTasks('paused');
    await swarmctl('service rollback paused');
    assert.equal(await inspect('paused', '.Spec.TaskTemplate.ContainerSpec.Env'), '[RELEASE=v1]');
    for (const id of await runningTasks('paused')) assert.ok(tasks.includes(id), id);
    await assertServes('paused', 'v1');
  });

  test('after a fix, a rollback skips the paused update that changed a port', async () => {
    await swarmctl('service update --env-add RELEASE=v3 published');
    await converges(async () => assert.equal(await lab.http(lab.manager, 8093), 'v3'));
    await swarmctl('service rollback published');
    await assertRuns('published', 'v1 v1');
    assert.doesNotMatch(await inspect('published', 'json .Endpoint'), /8093/);
    await assertServes('published', 'v1');
  });

  test('only a person rolls back behind a paused update that had replaced its only task', async () => {
    const crash = '--env-add RELEASE=crash --update-failure-action rollback --update-monitor 10s';
    const { code } = await lab.trySwarmctl(
      lab.manager,
      ...`service update ${crash} replaced`.split(' '),
    );
    assert.equal(code, 1);
    await assertState('replaced', 'paused');
    await swarmctl('service rollback replaced');
    await assertRuns('replaced', 'v1');
    await assertServes('replaced', 'v1');
  });

  test('a canary is promoted or aborted without starting a task', async () => {
    for (const [name, action, release] of [
      ['promoted', 'promote', 'v2'],
      ['aborted', 'rollback', 'v1'],
    ] as const) {
      const tasks = await runningTasks(name);
      await swarmctl(`service ${action} ${name}`);
      await assertRuns(name, release);
      await assertServes(name, release);
      for (const id of await runningTasks(name)) assert.ok(tasks.includes(id), id);
    }
  });
});
