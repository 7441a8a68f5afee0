import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { VERSION } from '../../common/base/version.ts';
import { checkoutOf, noHistory } from '../compat/checkout.ts';
import { upgradedRelease } from '../compat/releases.ts';
import { converges, image, Lab, lines, noLab } from './lab.ts';
import { Traffic } from './traffic.ts';
import {
  assertNewPortServes,
  assertWorkloadServes,
  deployWorkload,
  installOn,
  inWebTask,
  joinArgs,
  powerCycle,
  restoreBackup,
  runningContainers,
  saveBackup,
  WEB_PORT,
  waitUntilReady,
} from './upgrade-steps.ts';

const release = upgradedRelease();
/** One swarm, from `release` to this one. Each test continues where the one before ended. */
const skip = noLab ?? noHistory(release.commit);
/** Runs no task, so that it can leave and join with either release while the others are under traffic. */
const SPARE = 'worker-2';
const HOSTS = ['manager-1', 'manager-2', 'manager-3', 'worker-1'];
let lab: Lab;
let checkout: string;

before(async () => {
  if (skip) return;
  checkout = checkoutOf(release.commit);
  lab = await Lab.up({ managers: 3, workers: 2, swarm: false, checkout });
  // A daemon that starts slowly on a busy machine must not be marked down.
  const flags = ['--advertise-addr', lab.address(lab.manager), '--dispatcher-heartbeat', '20s'];
  await lab.swarmctl(lab.manager, 'init', ...flags);
  for (const host of HOSTS.slice(1)) {
    const role = host.startsWith('manager') ? 'manager' : 'worker';
    await lab.swarmctl(host, ...(await joinArgs(lab, host, role, lab.manager)));
  }
  await deployWorkload(lab);
  await assertWorkloadServes(lab, HOSTS);
  await saveBackup(lab);
});
after(async () => {
  await lab?.down();
});

test('a rolling upgrade fails no request, restarts no container, and nodes join throughout', {
  skip,
}, async (t) => {
  const overlay = await startOverlayTraffic();
  const containers = await runningContainers(lab, HOSTS);
  const names = await taskNames();
  const published = new Traffic(lab, { hosts: HOSTS, port: WEB_PORT });
  t.after(() => published.stop());

  await upgrade('manager-2');
  // The next joins need a leader of the old release, and any stall can cause an election.
  while ((await lab.leader('manager-2')) === 'manager-2') await upgrade('manager-2');
  await installOn(lab, SPARE);
  await joinAndLeave('worker', 'manager-1');
  await joinAndLeave('manager', 'manager-2');

  await upgrade('manager-3');
  await upgrade('manager-1');
  await installOn(lab, SPARE, checkout);
  await joinAndLeave('worker', 'manager-1');
  await joinAndLeave('manager', 'manager-2');
  await lab.verb('poweroff', SPARE);
  assert.deepEqual(await versions(), [VERSION, VERSION, VERSION, release.version]);

  await upgrade('worker-1');
  await converges(async () => assert.deepEqual(await versions(), Array(4).fill(VERSION)));
  await assertWorkloadServes(lab, HOSTS);
  assert.deepEqual(await runningContainers(lab, HOSTS), containers);
  assert.deepEqual(await taskNames(), names);
  const { sent, failed } = await published.stop();
  assert.ok(sent > HOSTS.length);
  assert.deepEqual(failed, []);
  const answers = await overlay.stop();
  const failures = answers.filter((line) => !line.startsWith('host='));
  assert.deepEqual(failures, []);
  assert.equal(new Set(answers.map((line) => line.split(' ')[0])).size, HOSTS.length);
  await assertNewPortServes(lab, 8081, HOSTS);
});

test('the upgraded swarm comes back after a power cut of all nodes', { skip }, async () => {
  await powerCycle(lab, HOSTS);
  await assertWorkloadServes(lab, HOSTS);
});

test('the backup of the old release is restored', { skip }, async () => {
  await restoreBackup(lab);
  assert.equal(await lab.swarmctl(lab.manager, 'service', 'ls', '--format', '{{.Name}}'), 'web');
  await assertWorkloadServes(lab, [lab.manager]);
});

async function upgrade(host: string): Promise<void> {
  await installOn(lab, host);
  await converges(async () => {
    const format = ['inspect', '-f', '{{.Description.Engine.EngineVersion}}', host];
    assert.equal(await lab.swarmctl(lab.manager, 'node', ...format), VERSION);
  });
  await waitUntilReady(lab, HOSTS);
}

function taskNames(): Promise<string[]> {
  const script = 'hostname; cat /etc/hostname /etc/hosts; ip -4 -o address';
  return Promise.all(HOSTS.map((host) => inWebTask(lab, host, script)));
}

async function versions(): Promise<string[]> {
  const list = ['node', 'ls', '--format', '{{.EngineVersion}}'];
  const { stdout, stderr } = await lab.trySwarmctl(lab.manager, ...list);
  assert.equal(stderr, '');
  return lines(stdout);
}

async function joinAndLeave(role: string, via: string): Promise<void> {
  const join = [...(await joinArgs(lab, SPARE, role, via)), '--availability', 'drain'];
  assert.equal(await lab.swarmctl(SPARE, ...join), `This node joined a swarm as a ${role}.`);
  await waitUntilReady(lab, [...HOSTS, SPARE]);
  await converges(async () => assert.match(await lab.http(SPARE, WEB_PORT), /host=/));
  await lab.swarmctl(SPARE, 'leave', '--force');
  await converges(() => lab.swarmctl(via, 'node', 'rm', '--force', SPARE));
}

/** A container on the worker requests the VIP of `web`, and logs each answer or failure. */
async function startOverlayTraffic() {
  const host = 'worker-1';
  const network = await lab.networkId(lab.manager, 'app');
  const [service] = JSON.parse(await lab.swarmctl(lab.manager, 'service', 'inspect', 'web'));
  const vips: { NetworkID: string; Addr: string }[] = service.Endpoint.VirtualIPs;
  const vip = vips.find(({ NetworkID }) => NetworkID === network)?.Addr.split('/')[0];
  const loop = `while :; do timeout 5 wget -qO- http://${vip}/ 2>&1 || echo failed; sleep 0.2; done`;
  const run = ['run', '-d', '--name', 'client', '--network', 'app', image('whoami')];
  await lab.swarmctl(host, ...run, 'sh', '-c', loop);
  return {
    async stop(): Promise<string[]> {
      const answers = lines(await lab.swarmctl(host, 'logs', 'client'));
      await lab.swarmctl(host, 'rm', '-f', 'client');
      return answers;
    },
  };
}
