// The steps of failures that the model test has found.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { everyContainerCommand } from './container-commands.ts';
import { simulate } from './simulate.ts';
import type { Step, Workload } from './steps.ts';
import { DB, DUMP, FILES, PG, REPORT, SCRATCH, SIDECAR, SOLO, WIKI } from './workloads.ts';

export type Scripted = Step['operation'] & { readonly delayMs?: number };

const SCENARIOS = new Map<string, { steps: readonly Step[]; ownSeeds: readonly number[] }>();
export const HOME = { homeOf: 'app_vol' };
export const PREVIOUS = { isPrevious: true } as const;
const MOVE: Scripted = { kind: 'move', host: HOME, volume: 'app_vol', to: 'n3', delayMs: 12_000 };

export function deploy(services: readonly Workload[], prune = true): Scripted {
  return { kind: 'deploy', file: { services, version: 1, order: 'stop-first' }, prune };
}

/** Declares a test for each scenario. Each seed gives the same steps another timing. */
export function testScenarios(seeds: readonly number[]): void {
  for (const [name, { steps, ownSeeds }] of SCENARIOS) {
    test(name, async () => {
      for (const seed of [...ownSeeds, ...seeds]) {
        const { failure, history } = await simulate({ seed, managers: 1, steps });
        assert.ok(!failure, [`seed ${seed}: ${failure?.message}`, ...history].join('\n'));
      }
    });
  }
}

/** `ownSeeds` give the timing that the failure needs. */
function scenario(name: string, script: readonly Scripted[], ...ownSeeds: number[]): void {
  const steps = script.map(({ delayMs = 4_000, ...operation }) => ({ operation, delayMs }));
  SCENARIOS.set(name, { steps, ownSeeds });
}

scenario('a renamed service never writes beside its predecessor', [
  deploy([DB]),
  deploy([PG], false),
  deploy([PG]),
  { kind: 'rollback' },
]);

scenario('a job whose first run finds the node of the data paused waits for it', [
  { kind: 'create', workload: SOLO },
  { kind: 'create', workload: REPORT },
  { kind: 'pause', host: { homeOf: 'ext' } },
  { kind: 'cron-run', service: REPORT.name },
]);

scenario('the data of a node that joins again is used, and survives prune', [
  deploy([DB]),
  { kind: 'leave', host: HOME, removesNode: false },
  { kind: 'join', host: PREVIOUS },
  { kind: 'prune', host: HOME },
]);

scenario('a service finds a volume that a standalone container has filled', [
  { kind: 'run-container', host: 'n2', volume: 'ext' },
  { kind: 'remove-containers' },
  { kind: 'create', workload: SOLO },
]);

scenario('the first slot keeps its data while its service is scaled up', [
  deploy([DB]),
  { kind: 'scale', service: DB.name, replicas: 2 },
  { kind: 'pause', host: HOME },
  { kind: 'update', service: DB.name, order: 'stop-first' },
  { kind: 'scale', service: DB.name, replicas: 1 },
]);

scenario('a backup from before a move does not bring the old copy back', [
  deploy([DB]),
  { kind: 'backup' },
  MOVE,
  { kind: 'recover' },
]);

scenario('a standalone container does not restart on the copy that a move left behind', [
  deploy([DB]),
  { kind: 'run-container', host: HOME, volume: 'app_vol' },
  { kind: 'stop-containers' },
  MOVE,
  { kind: 'start-containers' },
]);

scenario('a volume that is newer than its record in a backup is recognized after a rejoin', [
  { kind: 'activate', host: 'n1' },
  { ...deploy([DB]), delayMs: 0 },
  { kind: 'backup' },
  { kind: 'leave', host: HOME, removesNode: false },
  { kind: 'recover' },
]);

scenario('a first task that a backup has as assigned does not create its moved volume again', [
  { kind: 'activate', host: 'n1' },
  { ...deploy([DB]), delayMs: 0 },
  { kind: 'backup' },
  MOVE,
  { kind: 'remove-stack' },
  { kind: 'prune', host: 'n1' },
  { kind: 'recover' },
]);

scenario('the copies of slots that a scale-down removed do not block an adoption', [
  { kind: 'activate', host: 'n1' },
  { ...deploy([DB]), delayMs: 0 },
  { kind: 'leave', host: 'n1', removesNode: false, delayMs: 50 },
  { kind: 'scale', service: DB.name, replicas: 3, delayMs: 2_500 },
  { kind: 'run-container', host: 'n1', volume: 'app_vol', delayMs: 2_500 },
  { kind: 'scale', service: DB.name, replicas: 1, delayMs: 50 },
]);

scenario('releasing a volume that was never reported also frees services of other names', [
  { kind: 'activate', host: 'n1' },
  { ...deploy([DB]), delayMs: 0 },
  { kind: 'leave', host: 'n1', removesNode: false },
  deploy([PG, DUMP]),
]);

scenario('a node that leaves in the final pass of a move is recognized after a recovery', [
  deploy([DB]),
  { kind: 'backup' },
  { ...MOVE, delayMs: 2_500 },
  { kind: 'leave', host: 'n1', removesNode: false },
  { kind: 'recover' },
]);

scenario('a task that needs a volume on a lost node is not told to move it', [
  deploy([DB, DUMP]),
  { kind: 'cron-run', service: DUMP.name, delayMs: 0 },
  { kind: 'leave', host: HOME, removesNode: false },
]);

scenario('the sealed source of a move replaces a record that never had a stamp', [
  { kind: 'activate', host: 'n1' },
  { ...deploy([DB]), delayMs: 0 },
  { kind: 'backup' },
  { ...MOVE, delayMs: 2_500 },
  { kind: 'leave', host: 'n1', removesNode: false },
  { kind: 'recover' },
]);

scenario('a node that a backup has as never registered does not move a volume without stamps', [
  { kind: 'backup' },
  deploy([DB]),
  { kind: 'power-off', host: 'n1' },
  { kind: 'recover', delayMs: 1_000 },
  { ...MOVE, delayMs: 0 },
  { kind: 'power-on', host: 'n1', delayMs: 12_000 },
]);

scenario('a restore ends although its node joins again during the install', [
  deploy([DB]),
  { kind: 'back-up-volume', volume: 'app_vol' },
  { kind: 'restore-volume', volume: 'app_vol', delayMs: 1_200 },
  { kind: 'leave', host: HOME, removesNode: false },
  { kind: 'join', host: PREVIOUS },
]);

scenario('a task that a restored store revives does not write beside its successor', [
  deploy([DB]),
  { kind: 'update', service: DB.name, order: 'start-first', delayMs: 50 },
  { kind: 'power-off', host: HOME, delayMs: 6_000 },
  { kind: 'backup', delayMs: 2_500 },
  { kind: 'power-on', host: PREVIOUS, delayMs: 2_500 },
  { kind: 'recover' },
]);

scenario('the standby copy of a home that is emptied under its task is kept', [
  { ...deploy([DB]), delayMs: 12_000 },
  { kind: 'standby', volume: 'app_vol', delayMs: 8_000 },
  { kind: 'empty', host: HOME, volume: 'app_vol' },
]);

scenario('the last full backup of a home that is emptied while its service is stopped is kept', [
  deploy([DB]),
  { kind: 'backup-policy', volume: 'app_vol', keep: 1 },
  { kind: 'back-up-volume', volume: 'app_vol' },
  { kind: 'stop', service: DB.name },
  { kind: 'empty', host: HOME, volume: 'app_vol' },
  { kind: 'start', service: DB.name },
  { kind: 'back-up-volume', volume: 'app_vol' },
]);

scenario('a task waits while its home is behind its standby copy', [
  deploy([DB]),
  { kind: 'image', host: HOME },
  { kind: 'standby', volume: 'app_vol' },
  { kind: 'rewind', host: PREVIOUS, delayMs: 6_000 },
]);

scenario('a rewound node does not change how a task has ended', [
  deploy([DB]),
  { kind: 'image', host: HOME },
  { kind: 'update', service: DB.name, order: 'stop-first' },
  { kind: 'rewind', host: PREVIOUS, delayMs: 0 },
]);

for (const delayMs of [0, 6_000]) {
  scenario(`an image from before a task's start does not start it again after ${delayMs} ms`, [
    { kind: 'activate', host: 'n1' },
    { ...deploy([DB]), delayMs: 50 },
    { kind: 'image', host: 'n1' },
    { kind: 'standby', volume: 'app_vol' },
    { kind: 'rewind', host: PREVIOUS, delayMs },
  ]);
}

scenario('the backups of a new volume do not expire those of a deleted one with its name', [
  deploy([DB]),
  { kind: 'back-up-volume', volume: 'app_vol' },
  { kind: 'down' },
  deploy([DB]),
  { kind: 'backup-policy', volume: 'app_vol', keep: 1 },
  { kind: 'back-up-volume', volume: 'app_vol' },
]);

scenario("a one-off job with the service's own command never writes beside its task", [
  deploy([DB]),
  { kind: 'run', service: DB.name, command: 'own', job: 1 },
]);

scenario('a stopped service does not start beside a one-off job', [
  deploy([DB]),
  { kind: 'stop', service: DB.name },
  { kind: 'run', service: DB.name, command: 'other', job: 1, delayMs: 1_000 },
  { kind: 'start', service: DB.name },
]);

scenario('managers from before a promotion keep tasks off the old home while the new one is down', [
  deploy([DB]),
  { kind: 'standby', volume: 'app_vol' },
  { kind: 'backup', delayMs: 300 },
  { kind: 'power-off', host: HOME, delayMs: 6_000 },
  { kind: 'promote', volume: 'app_vol' },
  { kind: 'power-off', host: HOME, delayMs: 2_500 },
  { kind: 'recover' },
  { kind: 'power-on', host: { isEarliest: true }, delayMs: 6_000 },
]);

for (const choice of [
  { kind: 'restore-volume', volume: 'app_vol' },
  { kind: 'adopt', volume: 'app_vol', host: 'n1' },
] as const) {
  scenario(`a restore that the managers have forgotten does not undo a later ${choice.kind}`, [
    deploy([DB]),
    { kind: 'back-up-volume', volume: 'app_vol' },
    { kind: 'backup', delayMs: 300 },
    { kind: 'power-off', host: HOME, delayMs: 6_000 },
    { kind: 'restore-volume', volume: 'app_vol', delayMs: 6_000 },
    { kind: 'power-off', host: HOME, delayMs: 300 },
    { kind: 'recover' },
    { kind: 'power-on', host: { isEarliest: true }, delayMs: 6_000 },
    { ...choice, delayMs: 8_000 },
  ]);
}

scenario('managers from the middle of a disaster recovery offer the restored volume', [
  deploy([DB]),
  { kind: 'back-up-volume', volume: 'app_vol' },
  { kind: 'backup' },
  { kind: 'disaster', delayMs: 0 },
  { kind: 'backup', delayMs: 8_000 },
  { kind: 'recover' },
]);

scenario('managers from the middle of a promotion do not undo it while the new home is down', [
  // A new standby copy there would reveal the promotion.
  { kind: 'pause', host: 'n3', delayMs: 300 },
  deploy([DB]),
  { kind: 'standby', volume: 'app_vol' },
  { kind: 'power-off', host: HOME, delayMs: 6_000 },
  { kind: 'promote', volume: 'app_vol', delayMs: 50 },
  { kind: 'backup' },
  { kind: 'power-off', host: HOME, delayMs: 300 },
  { kind: 'recover' },
  { kind: 'power-on', host: { isEarliest: true }, delayMs: 12_000 },
]);

scenario('a task waits when a disk image brings back the deleted predecessor of its volume', [
  deploy([DB]),
  { kind: 'image', host: HOME },
  { kind: 'down' },
  deploy([DB]),
  { kind: 'back-up-volume', volume: 'app_vol' },
  { kind: 'rewind', host: PREVIOUS, delayMs: 0 },
]);

scenario("no command on a task's container adds a writer", [
  deploy([DB]),
  ...everyContainerCommand(2_500).map(({ operation, delayMs }) => ({ ...operation, delayMs })),
]);

scenario(
  'volume rm keeps the last full copy, which is on a former standby node that is down',
  [
    {
      kind: 'deploy',
      file: { services: [DB, SIDECAR, WIKI, SCRATCH], version: 2, order: 'start-first' },
      prune: true,
      delayMs: 2_500,
    },
    { kind: 'standby', volume: 'app_vol', delayMs: 8_000 },
    { kind: 'stop', service: DB.name, delayMs: 2_500 },
    { kind: 'empty', host: 'n1', volume: 'app_vol' },
    { kind: 'power-off', host: 'n2', delayMs: 0 },
    { kind: 'remove-stack' },
    { kind: 'remove-volume', host: 'n1', volume: 'app_vol', checksSpecs: true, delayMs: 2_500 },
  ],
  730015,
);

scenario(
  'replicas whose own copies had no backup run after a disaster, once those are released',
  [
    { kind: 'create', workload: SOLO },
    { kind: 'back-up-volume', volume: 'ext', delayMs: 1_000 },
    { kind: 'scale', service: SOLO.name, replicas: 3, delayMs: 300 },
    { kind: 'backup', delayMs: 2_500 },
    { kind: 'disaster', delayMs: 1_000 },
  ],
  731603,
);

scenario(
  'stack down --volumes also deletes what an emptied volume gets while its task stops',
  [
    {
      kind: 'deploy',
      file: { services: [DB], version: 2, order: 'start-first' },
      prune: true,
      delayMs: 50,
    },
    {
      kind: 'deploy',
      file: { services: [DB, FILES], version: 3, order: 'start-first' },
      prune: false,
      delayMs: 1_000,
    },
    { kind: 'leave', host: 'n1', removesNode: false, delayMs: 1_000 },
    { kind: 'join', host: 'n1', delayMs: 1_000 },
    { kind: 'standby', volume: 'app_vol', delayMs: 8_000 },
    { kind: 'empty', host: 'n1', volume: 'app_vol', delayMs: 0 },
    { kind: 'down', delayMs: 50 },
  ],
  731935,
);

scenario(
  'a restore installs again when a disk image undoes its install',
  [
    {
      kind: 'deploy',
      file: { services: [DB, FILES], version: 2, order: 'start-first' },
      prune: true,
    },
    { kind: 'backup-policy', volume: 'app_vol', keep: 1, delayMs: 6_000 },
    { kind: 'back-up-volume', volume: 'app_vol', delayMs: 1_000 },
    { kind: 'stop', service: DB.name, delayMs: 8_000 },
    { kind: 'image', host: 'n1', delayMs: 2_500 },
    { kind: 'restore-volume', volume: 'app_vol', delayMs: 1_000 },
    { kind: 'rewind', host: 'n1', delayMs: 0 },
  ],
  732617,
);

scenario(
  'a task that a restored store has as unstarted waits for a missed promotion',
  [
    deploy([DB]),
    { kind: 'standby', volume: 'app_vol', delayMs: 8_000 },
    { kind: 'container', command: 'kill', of: 'current', host: 'n1', delayMs: 300 },
    { kind: 'backup', delayMs: 0 },
    { kind: 'power-off', host: 'n1', delayMs: 6_000 },
    { kind: 'promote', volume: 'app_vol', delayMs: 6_000 },
    { kind: 'power-off', host: HOME, delayMs: 4_000 },
    { kind: 'recover', delayMs: 6_000 },
    { kind: 'power-on', host: 'n1', delayMs: 6_000 },
  ],
  733068,
);
