// @covers manager/access/ca swarmd/membership swarmctl/cluster/swarm swarmctl/commands/swarm

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { converges, image, Lab, lines, noLab } from '../lab.ts';

const skip = noLab;
const PORT = 8080;
const DAY_S = 24 * 3600;
const MANAGERS = ['manager-1', 'manager-2', 'manager-3'];
let lab: Lab;
let unlockKey: string;

before(async () => {
  if (skip) return;
  lab = await Lab.up({ managers: 3, workers: 2, clocks: true, initFlags: ['--autolock'] });
  unlockKey = await swarmctl('swarm', 'unlock-key', '-q');
  const flags = ['--name', 'web', '--constraint', 'node.hostname==worker-1', '-p', `${PORT}:80`];
  await swarmctl('service', 'create', '--detach', ...flags, image('whoami'));
  await converges(() => lab.http('manager-1', PORT));
});
after(() => lab?.down());

const swarmctl = (...args: string[]) => lab.swarmctl('manager-1', ...args);
const each = (hosts: readonly string[], verb: string, ...args: string[]) =>
  Promise.all(hosts.map((host) => lab.verb(verb, host, ...args)));

async function unlock(host: string): Promise<void> {
  const { code, stderr } = await lab.tryExecWith(
    `${unlockKey}\n`,
    host,
    'swarmctl',
    'swarm',
    'unlock',
  );
  assert.equal(code, 0, stderr);
}

function ready(hosts: readonly string[]): Promise<void> {
  return converges(async () => {
    const rows = lines(await swarmctl('node', 'ls', '--format', '{{.Hostname}} {{.Status}}'));
    for (const host of hosts) assert.ok(rows.includes(`${host} Ready`), rows.join('\n'));
  });
}

function reports(host: string, problem: RegExp): Promise<void> {
  return converges(async () => {
    const { stdout, stderr } = await lab.trySwarmctl(host, 'info');
    assert.match(stdout + stderr, problem);
  });
}

test('a locked swarm returns after 100 days, in the middle of a root rotation', {
  skip,
}, async () => {
  // The rotation cannot finish without this worker.
  await lab.verb('poweroff', 'worker-2');
  await swarmctl('ca', '--rotate', '--detach');
  const running = [...MANAGERS, 'worker-1'];
  await each(running, 'poweroff');
  await each(lab.hosts, 'clock', `+${100 * DAY_S}`);
  await each(running, 'restart');
  await reports('worker-1', /has expired .* start and unlock a majority of the managers/);

  await Promise.all(MANAGERS.map(unlock));
  await ready(running);
  // The routing mesh needs gossip and valid grants.
  for (const host of running) await converges(() => lab.http(host, PORT));
  for (const host of MANAGERS) {
    const files = await lab.exec(host, 'sh', '-c', 'cat /var/lib/swarm/swarm/certificates/*');
    assert.match(files, /BEGIN ENCRYPTED PRIVATE KEY/);
    assert.doesNotMatch(files, /BEGIN PRIVATE KEY/);
  }
});

test('a worker past the grace period is refused, and its removal ends the rotation', {
  skip,
}, async () => {
  // The certificates renewed on day 100 have now been expired for 100 days, worker-2's for 200.
  await each(lab.hosts, 'clock', `+${290 * DAY_S}`);
  await each([...MANAGERS, 'worker-2'], 'restart');
  await Promise.all(MANAGERS.map(unlock));
  await reports('worker-2', /leave --force.* expired more than 180 days ago/);
  // Its daemon was not restarted.
  await converges(async () => {
    const { stdout, stderr } = await lab.trySwarmctl('worker-1', 'info');
    assert.doesNotMatch(stdout + stderr, /has expired/);
  });
  await ready([...MANAGERS, 'worker-1']);

  await swarmctl('node', 'rm', '--force', 'worker-2');
  await converges(async () => {
    const rotating = '{{.Swarm.Cluster.RootRotationInProgress}}';
    assert.equal(await swarmctl('info', '--format', rotating), 'false');
  });
  await lab.verb('restart', 'worker-2');
  await reports('worker-2', /leave --force.* not issued by the current root CA/);
});
