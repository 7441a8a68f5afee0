// @covers proto manager/access/ca manager/nodes/dispatcher swarmd/membership

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { FEATURE_LEVEL, VERSION } from '../../../common/base/version.ts';
import { checkoutOf, noHistory } from '../../compat/checkout.ts';
import { converges, Lab, lines, noLab } from '../lab.ts';
import { installOn, joinArgs, waitUntilReady } from '../upgrade-steps.ts';

/** Release 582bb62b beside this one, which it cannot talk to. Each test continues from the one before. */
const skip = noLab ?? noHistory('582bb62b');
const OLD = '(0.1.0 build 582bb62b)';
const NEW = `(${VERSION})`;
const ENCRYPTED = ['network', 'create', '-d', 'overlay', '-o', 'encrypted', 'vault'];
let lab: Lab;
let checkout: string;

before(async () => {
  if (skip) return;
  checkout = checkoutOf('582bb62b');
  lab = await Lab.up({ swarm: false, registry: false, checkout });
  await lab.swarmctl('manager', 'init', '--advertise-addr', lab.address('manager'));
  await lab.swarmctl('worker-1', ...(await joinArgs(lab, 'worker-1', 'worker', 'manager')));
});
after(async () => {
  await lab?.down();
});

test('a new node is refused by an old swarm, and leaves nothing behind', { skip }, async () => {
  await installOn(lab, 'worker-2');
  const manager = `the manager at ${lab.address('manager')}:2377 or its leader ${OLD}`;
  await assertJoinFails(`this node ${NEW} cannot talk to ${manager}`);
});

test('a new worker says that its manager is old', { skip }, async () => {
  await installOn(lab, 'worker-1');
  await says('worker-1', ['info'], `a manager of this swarm ${OLD} cannot talk to worker-1 ${NEW}`);
  await lab.verb('kill', 'worker-1');
  await lab.verb('install', 'worker-1', checkout);
});

test('a new manager names a downgraded worker, and refuses what it lacks', { skip }, async () => {
  await installOn(lab, 'manager');
  await lab.verb('restart', 'worker-1');
  const warning = `worker-1 ${OLD} cannot talk to manager ${NEW}`;
  for (const command of [['node', 'ls'], ['info'], ['network', 'doctor']]) {
    await says('manager', command, warning);
  }
  const warnings = await lab.swarmctl('manager', 'info', '-f', '{{.Warnings}}');
  assert.ok(warnings.includes(`WARNING: ${warning}`), warnings);
  await says(
    'manager',
    ENCRYPTED,
    `requires feature level 1 on all nodes: upgrade worker-1 ${OLD}`,
  );
  await says('manager', ['node', 'promote', 'worker-1'], `worker-1 ${OLD} cannot be a manager`);
  assert.deepEqual(await releases(), [`manager ${VERSION} ${FEATURE_LEVEL}`, 'worker-1 0.1.0 0']);
});

test('an old node is refused by a new swarm, and leaves nothing behind', { skip }, async () => {
  await installOn(lab, 'worker-2', checkout);
  await assertJoinFails(`this node ${OLD} cannot talk to the manager that it called ${NEW}`);
});

test('a new node that joins is told of the old worker, until that is upgraded', {
  skip,
}, async () => {
  await installOn(lab, 'worker-2');
  const join = await joinArgs(lab, 'worker-2', 'worker', 'manager');
  const { code, stderr } = await lab.trySwarmctl('worker-2', ...join);
  assert.equal(code, 0, stderr);
  assert.ok(stderr.includes(`worker-1 ${OLD} cannot talk to worker-2 ${NEW}`), stderr);

  await installOn(lab, 'worker-1');
  for (const host of lab.hosts) {
    await converges(async () => {
      assert.doesNotMatch((await lab.trySwarmctl(host, 'info')).stderr, /cannot talk/);
    });
  }
  await waitUntilReady(lab);
  await lab.swarmctl('manager', ...ENCRYPTED);
  const levels = `Feature Level: ${FEATURE_LEVEL} Required Feature Level: 1 Node Version: ${VERSION}`;
  await says('manager', ['info'], levels);
});

test('a manager below the required level is out of Raft until it is upgraded', {
  skip,
}, async () => {
  await lab.swarmctl('manager', 'node', 'promote', 'worker-1', 'worker-2');
  await lab.reach(...lab.hosts);
  await installOn(lab, 'worker-2', checkout);
  await says('worker-2', ['info'], 'it has feature level 0, and this swarm requires level 1');
  await says('manager', ['info'], 'Managers: 2');
  await installOn(lab, 'worker-2');
  await lab.reach(...lab.hosts);
});

async function assertJoinFails(reason: string): Promise<void> {
  for (const role of ['worker', 'manager']) {
    const join = await joinArgs(lab, 'worker-2', role, 'manager');
    const { code, stderr } = await lab.trySwarmctl('worker-2', ...join);
    assert.equal(code, 1);
    assert.ok(stderr.includes(reason), stderr);
    assert.equal(lines(await lab.swarmctl('manager', 'node', 'ls', '-q')).length, 2);
    assert.equal(existsSync(lab.stateFile('worker-2', 'swarm')), false);
  }
}

/** Waits until the command prints `text`, on either stream and however it is wrapped. */
async function says(host: string, command: string[], text: string): Promise<void> {
  await converges(async () => {
    const { stdout, stderr } = await lab.trySwarmctl(host, ...command);
    const output = `${stdout} ${stderr}`.replace(/\s+/g, ' ');
    assert.ok(output.includes(text), output);
  });
}

async function releases(): Promise<string[]> {
  const format = '{{.Hostname}} {{.EngineVersion}} {{.FeatureLevel}}';
  return lines(await lab.swarmctl('manager', 'node', 'ls', '--format', format));
}
