// @covers netdriver/data-path netdriver/overlay

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { checkoutOf, noHistory } from '../../compat/checkout.ts';
import { CLIENT_ADDRESS, converges, Lab, noLab } from '../lab.ts';
import { changeAddress } from '../machine-changes.ts';
import { markerTarget } from '../marker.ts';
import { Traffic } from '../traffic.ts';
import {
  assertWorkloadServes,
  deployWorkload,
  installOn,
  WEB_PORT,
  waitUntilReady,
} from '../upgrade-steps.ts';

const WITHOUT_FILTER = '372e0c89';
const skip = noLab ?? noHistory(WITHOUT_FILTER);
const SECOND_ADDRESS = '192.168.77.201';
let lab: Lab;
let target: Awaited<ReturnType<typeof markerTarget>>;

const info = async () => {
  const { stdout, stderr } = await lab.trySwarmctl(lab.manager, 'info');
  return stdout + stderr;
};

/** A member's marker follows on the same path, so the first would have arrived before it. */
async function reachesContainer(text: string): Promise<boolean> {
  const to = lab.address(lab.manager);
  await target.send(undefined, `outside-${text}`, to);
  await converges(async () => {
    await target.send('worker-2', `member-${text}`, to);
    assert.match(target.listener.output, new RegExp(`member-${text}`));
  });
  return target.listener.output.includes(`outside-${text}`);
}

async function withTraffic(work: () => Promise<void>): Promise<void> {
  const traffic = new Traffic(lab, { hosts: lab.hosts, port: WEB_PORT });
  try {
    await work();
  } finally {
    await traffic.stop();
  }
  assert.deepEqual((await traffic.stop()).failed, []);
}

async function listen(): Promise<void> {
  target = await markerTarget(lab, lab.manager, 'app');
  await converges(async () => assert.match(target.listener.output, /listening/));
}

before(async () => {
  if (skip) return;
  lab = await Lab.up({ workers: 2, swarm: false, checkout: checkoutOf(WITHOUT_FILTER) });
  await lab.makeSwarm(['--dispatcher-heartbeat', '10s']);
  const subnet = `192.168.77.0/24 dev eth0 src ${SECOND_ADDRESS}`;
  const multiHome = `ip addr add ${SECOND_ADDRESS}/32 dev eth0; ip route replace ${subnet}`;
  await lab.exec('worker-1', 'sh', '-ec', multiHome);
  await deployWorkload(lab);
  await assertWorkloadServes(lab);
  await listen();
});
after(() => lab?.down());

test('an upgrade with a multi-homed node loses no request, and reports a non-member', {
  skip,
}, async () => {
  await withTraffic(async () => {
    for (const host of lab.hosts) {
      await installOn(lab, host);
      await waitUntilReady(lab);
      if (host !== lab.manager) continue;
      const enforce = ['swarm', 'update', '--data-path-filter', 'enforce'];
      assert.match((await lab.trySwarmctl(host, ...enforce)).stderr, /requires feature level 4/);
    }
  });
  assert.equal(await reachesContainer('reported'), true);
  await converges(async () => {
    const said = await info();
    assert.match(said, new RegExp(`non-members; ${CLIENT_ADDRESS} sent some.*filter enforce`));
    assert.doesNotMatch(said, new RegExp(SECOND_ADDRESS));
  });
});

test('one command enforces the filter, and loses no request', { skip }, async () => {
  await withTraffic(async () => {
    await lab.swarmctl(lab.manager, 'swarm', 'update', '--data-path-filter', 'enforce');
    assert.equal(await reachesContainer('enforced'), false);
    await assertWorkloadServes(lab);
  });
  assert.doesNotMatch(await info(), /non-members/);
});

test("an update by Docker's CLI keeps the filter", { skip }, async () => {
  const { code } = await lab.docker(lab.manager, ['swarm', 'update', '--task-history-limit', '3']);
  assert.equal(code, 0);
  assert.match(await info(), /Retention Limit: 3/);
  const spec = ['info', '--format', '{{.Swarm.Cluster.Spec.DataPath.Filter}}'];
  assert.equal(await lab.swarmctl(lab.manager, ...spec), 'enforce');
});

test('the filter follows a node to a new address', { skip }, async () => {
  await changeAddress(lab, 'worker-2', 99);
  assert.equal(await reachesContainer('moved'), false);
});

test('a new swarm enforces it from the start', { skip }, async () => {
  for (const host of [...lab.hosts].reverse()) await lab.swarmctl(host, 'leave', '--force');
  await changeAddress(lab, 'worker-2', Number(lab.address('worker-2').split('.')[3]));
  await lab.makeSwarm();
  await deployWorkload(lab);
  await assertWorkloadServes(lab);
  await listen();
  assert.equal(await reachesContainer('new'), false);
});
