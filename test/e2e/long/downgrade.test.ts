// @covers proto manager/admission/features.ts manager/cluster/startup manager/store/encoding
// @covers worker/engine/record manager/model/releases

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { checkoutOf, noHistory } from '../../compat/checkout.ts';
import { LAST_RELEASE, RELEASE_0_3_0, type Release } from '../../compat/releases.ts';
import { converges, image, Lab, noLab, QUICK } from '../lab.ts';
import { commandsOf } from '../manual-commands.ts';
import {
  assertWorkloadServes,
  BACKUP_IN_HOST,
  deployWorkload,
  installOn,
  inTasks,
  inWebTask,
  joinArgs,
  runningContainers,
  saveBackup,
  waitUntilReady,
} from '../upgrade-steps.ts';

const GUIDE = 'docs/guides/upgrade.md';
const [FIRST, SECOND, WORKER] = ['manager-1', 'manager-2', 'worker-1'];
const STARTS = 'wc -l </data/starts';
let lab: Lab;
let checkout: string;

async function startSwarm({ commit }: Release): Promise<void> {
  checkout = checkoutOf(commit);
  lab = await Lab.up({ managers: 2, workers: 1, checkout });
  await lab.swarmctl(FIRST, 'swarm', 'update', '--dispatcher-heartbeat', '20s');
  await deployWorkload(lab);
  await lab.swarmctl(FIRST, 'service', 'update', '--route-add', 'web.internal:80', 'web');
  for (const host of lab.hosts) {
    const flags = `--name db-${host} --constraint node.hostname==${host} --mount src=${host},dst=/data`;
    const command = [image('busybox'), 'sh', '-c', 'echo >>/data/starts; exec sleep 1d'];
    await lab.swarmctl(FIRST, 'service', 'create', '--init', ...flags.split(' '), ...command);
  }
  await saveBackup(lab);
}

async function install(hosts: readonly string[], release?: string): Promise<void> {
  for (const host of hosts) {
    await installOn(lab, host, release);
    await waitUntilReady(lab);
  }
}

/** Runs the guide's block that contains `text` on the first manager. */
async function follow(text: string, adapt = (script: string) => script): Promise<void> {
  const script = commandsOf(`${GUIDE}#downgrade`, text)
    .join('\n')
    .replaceAll('/var/backups/swarm-ts/FILE', BACKUP_IN_HOST)
    .replaceAll('/var/backups/swarm-ts', '/srv');
  await lab.exec(FIRST, 'sh', '-ec', adapt(script));
}

/** Joins a worker of the older release, whose task must reach those of all other nodes. */
async function assertNewNodeConnects(): Promise<void> {
  const host = 'worker-2';
  await lab.verb('add', 'worker', '--bare');
  await installOn(lab, host, checkout);
  const token = await lab.swarmctl(FIRST, 'join-token', '-q', 'worker');
  await lab.swarmctl(host, 'join', '--token', token, `${lab.address(FIRST)}:2377`);
  for (const peer of lab.hosts) {
    const name = await lab.swarmctl(peer, 'ps', '--filter', 'name=web', '--format', '{{.Names}}');
    await converges(async () =>
      assert.match(await inWebTask(lab, host, `timeout 5 wget -qO- http://${name}/`), /host=/),
    );
  }
}

/** With start-first, the last old task drains after its update has completed. */
function untilOnly(release: string | undefined): Promise<void> {
  const expected = lab.hosts.map((host) => `${host}: ${release}`);
  const script = '[ $RELEASE ] || RELEASE=v1; echo $RELEASE';
  return converges(async () => assert.deepEqual(await inTasks(lab, 'web', script), expected));
}

async function assertReturnsInPlace(hosts: readonly string[]): Promise<void> {
  const containers = await runningContainers(lab);
  await install(hosts);
  await install(hosts.toReversed(), checkout);
  await assertWorkloadServes(lab);
  assert.deepEqual(await runningContainers(lab), containers);
}

describe(`to ${LAST_RELEASE.version}`, { skip: noLab ?? noHistory(LAST_RELEASE.commit) }, () => {
  before(() => startSwarm(LAST_RELEASE));
  after(() => lab?.down());

  test('while the required feature level allows it, a downgrade restarts no container', () =>
    assertReturnsInPlace(lab.hosts));

  test('an update raises no level, and each release rolls back what the other wrote', async () => {
    await install(lab.hosts);
    await lab.swarmctl(FIRST, 'service', 'update', ...QUICK, '--env-add', 'RELEASE=v2', 'web');
    await untilOnly('v2');
    for (const [programs, restored] of [
      [checkout, 'v1'],
      [undefined, 'v2'],
    ]) {
      const containers = await runningContainers(lab);
      await install(lab.hosts.toReversed(), programs);
      await assertWorkloadServes(lab);
      assert.deepEqual(await runningContainers(lab), containers);
      await lab.swarmctl(FIRST, 'service', 'rollback', 'web');
      await untilOnly(restored);
    }
  });

  test('a restart brings back a server that binds its hostname, and a new node connects', async () => {
    const flags = '--init --name bound --network app --publish 8081:80'.split(' ');
    const serve = 'echo bound >/tmp/index.html; exec httpd -f -h /tmp -p $(hostname -i):80';
    await lab.swarmctl(
      FIRST,
      'service',
      'create',
      ...QUICK,
      ...flags,
      image('busybox'),
      'sh',
      '-c',
      serve,
    );
    const untilServed = () =>
      converges(async () => assert.match(await lab.http(FIRST, 8081), /bound/));
    await untilServed();
    await install(lab.hosts.toReversed(), checkout);
    await assertWorkloadServes(lab);
    await assert.rejects(lab.http(FIRST, 8081));
    await follow('service update', (script) => script.replace('web', 'bound'));
    await untilServed();
    await assertNewNodeConnects();
  });
});

// Each test continues the one before.
describe('to 0.3.0', { skip: noLab ?? noHistory(RELEASE_0_3_0.commit) }, () => {
  before(() => startSwarm(RELEASE_0_3_0));
  after(() => lab?.down());

  test('before the last manager is upgraded, a downgrade restarts no container', () =>
    assertReturnsInPlace([SECOND, WORKER]));

  test('after a route has raised the level, the backup takes the same machines back', async () => {
    await install(lab.hosts);
    await converges(async () => {
      const level = await lab.swarmctl(FIRST, 'info', '-f', '{{.Swarm.RequiredFeatureLevel}}');
      assert.ok(Number(level) > RELEASE_0_3_0.featureLevel, level);
    });
    const secondId = await lab.swarmctl(SECOND, 'info', '-f', '{{.Swarm.NodeID}}');
    // As `cluster upgrade` advises.
    await lab.swarmctl(FIRST, 'swarm', 'update', '--data-path-filter', 'enforce');

    await follow('--data-path-filter');
    await follow('leave --force');
    await lab.swarmctl(SECOND, 'leave', '--force');
    for (const host of lab.hosts) await installOn(lab, host, checkout);
    await follow('swarm recover', (script) => `${script} --yes`);
    await lab.swarmctl(SECOND, ...(await joinArgs(lab, SECOND, 'manager', FIRST)));
    await converges(() => lab.swarmctl(FIRST, 'node', 'rm', secondId));

    await waitUntilReady(lab);
    await assertWorkloadServes(lab);
    for (const [host, starts] of [
      [FIRST, 2],
      [SECOND, 2],
      [WORKER, 1],
    ] as const) {
      await converges(async () =>
        assert.deepEqual(await inTasks(lab, `db-${host}`, STARTS), [`${host}: ${starts}`]),
      );
    }
  });

  test('no VXLAN filter is left to drop the traffic of a new node', assertNewNodeConnects);
});
