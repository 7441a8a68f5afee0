// @covers proto manager/admission/features.ts manager/cluster/startup manager/store/encoding
// @covers worker/engine/record manager/model/releases

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { checkoutOf, noHistory } from '../../compat/checkout.ts';
import { LAST_RELEASE, RELEASE_0_3_0, type Release } from '../../compat/releases.ts';
import { converges, image, Lab, noLab, QUICK } from '../lab.ts';
import {
  assertWorkloadServes,
  deployWorkload,
  installOn,
  inTasks,
  joinArgs,
  recoverBackup,
  runningContainers,
  saveBackup,
  waitUntilReady,
} from '../upgrade-steps.ts';

/** The two ways back in docs/guides/upgrade.md. */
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
});

// The second test continues the first.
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

    for (const host of [SECOND, FIRST]) await lab.swarmctl(host, 'leave', '--force');
    for (const host of lab.hosts) await installOn(lab, host, checkout);
    await recoverBackup(lab);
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
});
