import type { Command } from 'commander';
import type { BackupRunObject } from '../../../common/api/data/backups.ts';
import { expirySummary, runTitle, volumeNames } from '../../../common/data/backups/text.ts';
import { type Context, forEachName, print } from '../../output/context.ts';
import { ago } from '../../output/human.ts';
import { type Column, LIST_FORMAT, type ListOptions, printList } from '../../output/list.ts';
import { awaitRuns, type RunFlags, runPath } from '../runs/await-runs.ts';
import { runStatus } from '../runs/run-status.ts';

const COLUMNS: readonly Column<BackupRunObject>[] = [
  { key: 'ID', header: 'ID', value: ({ ID }) => ID, cell: ({ ID }) => ID.slice(0, 12) },
  { key: 'Type', header: 'TYPE', value: ({ Type }) => Type },
  { key: 'Volumes', header: 'VOLUMES', value: (run) => volumeNames(run).join(',') },
  { key: 'Target', header: 'TARGET', value: ({ Target }) => Target },
  { key: 'Node', header: 'NODE', value: ({ Node }) => Node?.Name ?? '' },
  {
    key: 'CreatedAt',
    header: 'STARTED',
    value: ({ CreatedAt }) => CreatedAt,
    cell: ({ CreatedAt }) => ago(CreatedAt, Date.now()),
  },
  { key: 'Phase', header: 'PHASE', value: ({ Phase }) => Phase, hidden: true },
  { key: 'Scheduled', header: 'SCHEDULED', value: ({ Scheduled }) => `${Scheduled}`, hidden: true },
  {
    key: 'Status',
    header: 'STATUS',
    value: (run) => `${runStatus(run, false)}${run.Warnings.length > 0 ? ' (with warnings)' : ''}`,
  },
];

export function register(backup: Command, context: Context): void {
  backup
    .command('runs')
    .description('List current and recent backups, restores, removals and verifications')
    .option(...LIST_FORMAT)
    .option('-q, --quiet', 'print IDs only')
    .action(async (flags: ListOptions) => {
      const runs = await context.api.get<BackupRunObject[]>('/backup-runs');
      const note = {
        key: 'Note',
        header: 'NOTE',
        value: expirySummary,
        hidden: !runs.some(expirySummary),
      };
      printList(context, runs, [...COLUMNS, note], flags, ({ ID }) => ID);
    });
  backup
    .command('wait')
    .description('Follow runs and print their results; exits with 1 unless all of them complete')
    .argument('<run...>')
    .option('-q, --quiet', 'suppress progress output')
    .action(async (ids: string[], flags: RunFlags) => {
      const runs = ids.map((id) => context.api.get<BackupRunObject>(runPath(id)));
      await awaitRuns(context, await Promise.all(runs), flags);
    });
  backup
    .command('cancel')
    .description('Cancel runs')
    .argument('<run...>')
    .action((ids: string[]) =>
      forEachName(context, ids, async (id) => {
        const run = await context.api.post<BackupRunObject>(`${runPath(id)}/cancel`);
        const step = run.Phase === 'completed' ? 'pruning after the ' : '';
        print(context, `Cancelled the ${step}${runTitle(run)}.`);
      }),
    );
}
