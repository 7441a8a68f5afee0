import type { BackupRunObject } from '../../../common/api/data/backups.ts';
import { testCases } from './cases.ts';
import type { Reply, Route } from './fake-engine.ts';

const [BEFORE, NOW, AFTER] = [
  '2026-01-01T00:00:00Z',
  '2026-01-02T00:00:00Z',
  '2026-01-03T00:00:00Z',
];
const RESTORE = 'POST /backups/restore';
const uploading: BackupRunObject = {
  ID: 'r1',
  CreatedAt: NOW,
  Type: 'backup',
  Phase: 'transferring',
  Target: 'nas',
  Volumes: [
    { Name: 'db', BackupID: '0123456789' },
    { Name: 'wal', BackupID: 'abcdef0123' },
  ],
  Node: { ID: 'n1', Name: 'a' },
  Stack: '',
  Slots: [],
  Scheduled: false,
  Bytes: 25e5,
  TotalBytes: 1e7,
  Warnings: [],
};
const restored: BackupRunObject = {
  ...uploading,
  Type: 'restore',
  Phase: 'completed',
  FinishedAt: NOW,
  Volumes: [{ Name: 'db', BackupID: '0123456789', KeptAs: 'db-old' }],
  Slots: [{ Service: 'pg', Slot: 1 }],
};
const stored = {
  ID: '0123456789',
  Target: 'nas',
  Volume: 'db',
  Stack: '',
  CreatedAt: BEFORE,
  Size: 5,
};
const plan = { json: { Backups: [stored], Slots: restored.Slots, Warnings: [] } };
const refusal = (status: number, message: string): Reply => ({ status, json: { message } });
const inTurn =
  (...replies: Reply[]): Route =>
  () =>
    (replies.length > 1 ? replies.shift() : replies[0]) as Reply;
const backup = (line: string) => ['backup', ...line.split(' ')];
const task = (State: string, more = {}) => ({
  ID: 't',
  Slot: 1,
  NodeID: 'n1',
  DesiredState: 'running',
  UpdatedAt: AFTER,
  Status: { State },
  ...more,
});
const crashes = (UpdatedAt: string) =>
  Array(3).fill(
    task('', { UpdatedAt, DesiredState: 'shutdown', Status: { State: 'failed', Err: 'exit 3' } }),
  );
const CRASH_LOOP = {
  kind: 'crash-loop',
  severity: 'error',
  graceMs: 0,
  task: { id: 't', error: 'exit 3' },
};
const outage = {
  kind: 'port-closed',
  severity: 'error',
  graceMs: 0,
  summary: 'closed',
  advice: '',
};
const resuming = (Replicas: number, ...polls: object[][]) => ({
  [RESTORE]: { json: restored },
  'GET /services/pg': {
    json: {
      ID: 's1',
      Spec: { Name: 'pg', Mode: { Replicated: { Replicas } }, UpdateConfig: { Monitor: 0 } },
    },
  },
  'GET /tasks': inTurn(...polls.map((json) => ({ json }))),
  'GET /findings': { json: { stableAfterMs: 0, findings: [CRASH_LOOP] } },
});

const STACK_RESTORE = 'POST /stacks/shop/restore';
const ofBatch = { ...restored, BatchID: 'r1', Slots: [], Warnings: ['secret pw changed'] };
const files = { ...ofBatch, ID: 'r2', Volumes: [{ Name: 'files', BackupID: 'abcdef0123' }] };
const stackRestore = (...json: object[]) => ({
  [STACK_RESTORE]: inTurn({ json: { ...plan.json, Warnings: ofBatch.Warnings } }, { json }),
});

testCases('backup restore --stack', [
  ...Object.entries({
    '-y': /either a volume or --stack/,
    'db --stack shop': /either a volume or --stack/,
    '--stack=': /--stack is empty/,
    '--stack a --stack b': /one stack at a time/,
    '--stack shop --as copy': /--as applies to one volume/,
    '--stack shop --alone': /--alone applies to one volume/,
    '--stack shop --node a': /--node applies to one volume/,
    'db --exclude wal': /--exclude requires --stack/,
  }).map(([line, stderr]) => ({ args: backup(`restore ${line}`), asked: [], stderr, code: 1 })),
  {
    args: backup('restore --stack shop -y -d'),
    routes: {
      [STACK_RESTORE]: ({ body }) => {
        const { DryRun, Pinned } = JSON.parse(`${body}`);
        return DryRun ? plan : { json: [{ ...ofBatch, ID: `from ${Pinned}` }, files] };
      },
    },
    stdout: [`from ${stored.ID}`, 'r2'],
    stderr: ['WARNING: secret pw changed'],
  },
  {
    args: backup('restore db -y -d'),
    routes: { [RESTORE]: { json: ofBatch } },
    stdout: ['r1'],
    stderr: ['WARNING: secret pw changed'],
  },
  {
    args: backup('restore --stack shop -y -q'),
    routes: stackRestore(
      { ...ofBatch, Phase: 'failed', Error: 'full' },
      { ...files, Phase: 'cancelled' },
    ),
    stderr: /db failed: full\n.*\nNot restored, and unchanged: db, files/,
    code: 1,
  },
  {
    args: backup('restore --stack shop -y'),
    routes: {
      ...stackRestore(ofBatch, { ...files, Phase: 'stopping', Error: 'full' }),
      'GET /backup-runs/r2': { json: { ...files, Phase: 'cancelled' } },
    },
    stdout: /db with backup 01234567 .*to give up: swarmctl backup cancel r2/s,
    stderr: /partly restored.*\n.*restore files --alone --target nas --backup abcdef01/,
    code: 1,
  },
  {
    args: backup('restore --stack shop'),
    routes: { [STACK_RESTORE]: refusal(404, 'page not found') },
    stderr: /requires swarm-ts 0.5.0/,
    code: 1,
  },
]);

testCases('backup runs', [
  {
    args: backup('run --stack shop'),
    routes: {
      'GET /stacks/shop/backup-volumes': { json: { Volumes: ['db', 'wal'], Warnings: [] } },
      'POST /backups/create': { json: uploading },
      'GET /backup-runs/r1': inTurn(refusal(503, 'no leader'), {
        json: { ...uploading, Phase: 'completed' },
      }),
    },
    stdout: [
      'backup of db, wal: uploading 20% of 10MB',
      'Backed up db to nas as 01234567.',
      'Backed up wal to nas as abcdef01.',
    ],
  },
  {
    args: backup('run -d typo db'),
    routes: { 'POST /backups/create': inTurn(refusal(404, 'no volume typo'), { json: uploading }) },
    stdout: ['r1'],
    stderr: /no volume typo/,
    code: 1,
  },
  {
    args: backup('wait -q r1'),
    routes: { 'GET /backup-runs/r1': { json: { ...uploading, Phase: 'failed', Error: 'full' } } },
    stderr: ['the backup of db, wal failed: full'],
    code: 1,
  },
  {
    args: backup('ls'),
    routes: {
      'GET /backup-targets': { json: [{ Name: 'dead' }, { Name: 'nas' }] },
      'GET /backups': inTurn(refusal(400, 'unreachable'), { json: [stored] }),
    },
    stdout: /01234567 +nas +db +2026-01-01T00:00:00Z +5B +incomplete/,
    stderr: /unreachable/,
    code: 1,
  },
  ...['typo', '--stack typo'].map((subject) => ({
    args: backup(`ls --target nas ${subject}`),
    routes: {
      'GET /backup-targets': { json: [{ Name: 'nas' }, { Name: 'old' }] },
      'GET /backups': inTurn({ json: [] }, { json: [stored] }),
    },
    stderr: /no backup of (volume|stack) typo on nas, but there are some on old/,
    code: 1,
  })),
  {
    args: backup('ls --target nas'),
    routes: {
      'GET /backups': {
        json: [{ ...stored, Complete: true, EarlierVolume: true, Kept: 'diverged' }],
      },
    },
    stdout: /5B +of an earlier volume, kept: newer backups lack its writes\n$/,
  },
  {
    args: backup('rm --target nas 0123'),
    routes: { 'POST /backups/remove': { json: { ...restored, Type: 'removal', Slots: [] } } },
    sent: { 'POST /backups/remove': { Target: 'nas', IDs: ['0123'] } },
    stdout: ['Removed backup 01234567 of db from nas.'],
  },
  { args: backup('restore db -y --as='), asked: [], stderr: ['--as is empty'], code: 1 },
  {
    args: backup('restore db'),
    routes: { [RESTORE]: plan },
    asked: [RESTORE],
    sent: { [RESTORE]: { Volume: 'db', DryRun: true } },
    stdout: /replaces db with the backup of 2026-01-01.*\nIt restarts pg\.1/,
    stderr: /--yes/,
    code: 1,
  },
  {
    args: backup('restore db -d'),
    routes: {
      [RESTORE]: ({ body }) => {
        const { DryRun, Backup } = JSON.parse(`${body}`);
        return DryRun ? plan : { json: { ID: `from ${Backup}` } };
      },
    },
    stdin: 'y\n',
    stdout: /from 0123456789\n$/,
  },
  {
    args: backup('restore db --yes'),
    routes: resuming(1, [...crashes(BEFORE), task('starting')], [task('running')]),
    stdout:
      /kept there as volume db-old\.\n.*volume kept \w+\npg\.1: starting\nRunning: pg\.1\.\n$/,
  },
  { args: backup('restore scaled-to-0 -qy'), routes: resuming(0, []) },
  {
    args: backup('restore crashing -qy'),
    routes: resuming(1, crashes(AFTER)),
    stderr: /data is restored, but pg\.1 keeps failing: exit 3/,
    code: 1,
  },
  {
    args: backup('restore not-serving -qy'),
    routes: {
      ...resuming(1, [task('running')]),
      'GET /findings': { json: { stableAfterMs: 0, serving: false, findings: [outage] } },
    },
    stderr: /data is restored, but service pg is not serving: closed/,
    code: 1,
  },
  {
    args: backup('restore db -qy --timeout 1ms'),
    routes: {
      ...resuming(1, [task('running', { NodeID: 'lost' })]),
      'GET /findings': { json: { findings: [{ kind: 'task-state-unknown' }] } },
    },
    stderr: /pg\.1 is not running after 1ms/,
    code: 1,
  },
]);
