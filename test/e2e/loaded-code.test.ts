import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { swarmIn } from '../bench/support/lab-swarm.ts';
import { OURS, swarmctlOf } from '../bench/support/programs.ts';
import { type SwarmUnderTest, startService } from '../bench/support/swarm.ts';
import { assertWithinBudget } from '../bench/work/budgets.ts';
import { loadedScripts, PROBED_DAEMON, total } from '../bench/work/meter.ts';
import { image, Lab, noLab } from './lab.ts';

/** The bundled daemon loads a module on first use. These are the files and directories that it must not need. */
const UNUSED_FEATURES = [
  'common/docker/dockerfile',
  'manager/cluster/backup',
  'manager/edge/certificates/acme',
  'manager/health/findings/diagnose.ts',
  'netdriver/proxy/config',
  'netdriver/proxy/supervisor.ts',
  'node_modules/croner',
  'node_modules/ws',
  'swarmd/dashboard/server.ts',
  'swarmd/dashboard/state',
  'swarmd/recovery/archiver.ts',
  'worker/engine/build/buildah/arguments.ts',
  'worker/engine/build/checkpoints.ts',
  'worker/engine/buildkit/messages.ts',
  'worker/engine/data/restic/runner.ts',
  'worker/engine/data/transfer/blocks.ts',
  'worker/engine/logs/collectors/connection.ts',
];
const LEADER = [
  'manager/workloads/allocator/allocator.ts',
  'manager/workloads/autoscale',
  'manager/workloads/canary/controller.ts',
  'manager/nodes/dispatcher/dispatcher.ts',
  'manager/leader/leader-role.ts',
  'manager/workloads/orchestrator',
  'manager/workloads/scheduler',
];
const MANAGER = [
  'manager/consensus',
  'manager/leader',
  'manager/manager.ts',
  'manager/raft',
  'manager/server',
  'manager/store',
];

const skip = noLab;
let swarm: SwarmUnderTest;

before(async () => {
  if (skip) return;
  const lab = await Lab.up({ managers: 2, workers: 1, daemon: PROBED_DAEMON });
  const cli = swarmctlOf(OURS);
  swarm = swarmIn(lab, { name: OURS.name, isDocker: false, cli, image: image('busybox') });
  await startService(swarm, { name: 'rest', replicas: 3, command: ['sleep', '1d'] });
});
after(() => swarm?.down());

/** The scripts that were built from `paths`. */
function builtFrom(scripts: readonly string[], paths: readonly string[]): string[] {
  const prefixes = paths.map((path) => {
    assert.ok(existsSync(path), `${path} has moved`);
    return path.endsWith('.ts') ? path.replace(/ts$/, 'js') : `${path}/`;
  });
  return scripts.filter((script) => prefixes.some((prefix) => `${script}/`.startsWith(prefix)));
}

test('the leader loads its controllers, and no unused feature', { skip }, async () => {
  const scripts = Object.keys(await loadedScripts(swarm, 'manager-1'));
  const missing = [...LEADER, ...MANAGER].filter((path) => !builtFrom(scripts, [path]).length);
  assert.deepEqual(missing, []);
  assert.deepEqual(builtFrom(scripts, UNUSED_FEATURES), []);
});

for (const [role, host, unused] of [
  ['follower', 'manager-2', [...UNUSED_FEATURES, ...LEADER]],
  ['worker', 'worker-1', [...UNUSED_FEATURES, ...LEADER, ...MANAGER]],
] as const) {
  test(`a ${role} loads only the code that it uses`, { skip }, async (t) => {
    const scripts = await loadedScripts(swarm, host);
    const counts = { 'kB of code': Math.round(total(scripts) / 1e3) };
    t.diagnostic(JSON.stringify(counts));
    assert.deepEqual(builtFrom(Object.keys(scripts), unused), []);
    assertWithinBudget(`${role} with one task`, counts);
  });
}
