// @covers manager/access/ca

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { checkoutOf, noHistory } from '../../compat/checkout.ts';
import { converges, image, Lab, noLab } from '../lab.ts';

const skip = noLab || noHistory('691a74de');
const [MANAGER, WORKER] = ['manager', 'worker-1'];
const YEAR_S = 365 * 24 * 3600;
let lab: Lab;

before(async () => {
  if (skip) return;
  lab = await Lab.up({ workers: 1, clocks: true, swarm: false, checkout: checkoutOf('691a74de') });
});
after(() => lab?.down());

const swarmctl = (...args: string[]) => lab.swarmctl(MANAGER, ...args);
const why = async (...args: string[]) => (await lab.trySwarmctl(MANAGER, 'why', ...args)).stdout;
const each = (verb: string, ...args: string[]) =>
  Promise.all(lab.hosts.map((host) => lab.verb(verb, host, ...args)));

/** Resolves once the daemons show that time. */
async function setClocks(seconds: number): Promise<void> {
  await each('clock', `${seconds < 0 ? '' : '+'}${seconds}`);
  for (const host of lab.hosts) {
    await converges(async () => {
      const time = await lab.swarmctl(host, 'info', '--format', '{{.SystemTime}}');
      assert.ok(Math.abs(Date.parse(time) - Date.now() - seconds * 1_000) < 600_000, time);
    });
  }
}

async function newSwarm(seconds: number): Promise<void> {
  for (const host of [WORKER, MANAGER]) await lab.trySwarmctl(host, 'leave', '--force');
  await setClocks(seconds);
  await lab.makeSwarm();
}

async function rebootCorrected(): Promise<void> {
  await each('poweroff');
  await each('clock', '+0');
  await each('restart');
}

/** A new task runs on the worker, and answers through the manager. */
async function serves(port: number): Promise<void> {
  const flags = ['--name', `web${port}`, '--constraint', 'node.role==worker', '-p', `${port}:80`];
  await converges(() => swarmctl('service', 'create', '--detach', ...flags, image('whoami')));
  await converges(() => lab.http(MANAGER, port));
}

test('a swarm that 0.2.0 made two hours fast recovers after an upgrade', { skip }, async () => {
  await newSwarm(7_200);
  const cron = ['--name', 'nightly', '--mode', 'cron', '--schedule', '0 0 */1 * 5'];
  await swarmctl('service', 'create', '--detach', ...cron, image('busybox'));
  await each('install');
  await rebootCorrected();
  await serves(8080);
  assert.match(await why('nightly'), /either\s+day\s+field/);
  assert.match(await why(), /root CA certificate is not valid before.*swarmctl\s+ca\s+--rotate/s);
  await swarmctl('ca', '--rotate');
  assert.doesNotMatch(await why(), /root CA/);
});

test('a swarm made 30 years slow recovers after a reboot', { skip }, async () => {
  await newSwarm(-30 * YEAR_S);
  await rebootCorrected();
  await serves(8081);
});

test('a token from a clock 3 years fast works after a correction without a reboot', {
  skip,
}, async () => {
  await newSwarm(3 * YEAR_S);
  const token = await swarmctl('join-token', '-q', 'worker');
  await lab.swarmctl(WORKER, 'leave');
  await setClocks(0);
  await lab.swarmctl(WORKER, 'join', '--token', token, lab.address(MANAGER));
  await serves(8082);
});

test('connected nodes follow a step beyond the grace period, and back', { skip }, async () => {
  for (const seconds of [2 * YEAR_S, 0]) {
    await setClocks(seconds);
    for (const host of lab.hosts) {
      await converges(async () =>
        assert.equal(await lab.swarmctl(host, 'info', '--format', '{{.Swarm.Error}}'), ''),
      );
    }
  }
  await lab.verb('restart', WORKER);
  await serves(8083);
});
