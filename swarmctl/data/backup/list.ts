import { type Command, Option } from 'commander';
import type { BackupObject } from '../../../common/api/data/backups.ts';
import { noteOf, shortBackupId } from '../../../common/data/backups/text.ts';
import { humanSize } from '../../../common/formats/units.ts';
import { CliError } from '../../base/cli-error.ts';
import { type Context, forEachName } from '../../output/context.ts';
import { type Column, LIST_FORMAT, type ListOptions, printList } from '../../output/list.ts';
import { allTargetNames } from './targets.ts';

interface ListFlags extends ListOptions {
  readonly cluster?: boolean;
  readonly stack?: string;
  readonly target?: string;
}

const COLUMNS: readonly Column<BackupObject>[] = [
  { key: 'ID', header: 'ID', value: ({ ID }) => ID, cell: ({ ID }) => shortBackupId(ID) },
  { key: 'Target', header: 'TARGET', value: ({ Target }) => Target },
  {
    key: 'Volume',
    header: 'VOLUME',
    value: ({ Volume }) => Volume,
    cell: ({ Volume }) => Volume || '(cluster state)',
  },
  { key: 'Stack', header: 'STACK', value: ({ Stack }) => Stack },
  {
    key: 'CreatedAt',
    header: 'CREATED',
    value: ({ CreatedAt }) => CreatedAt,
    cell: ({ CreatedAt }) => CreatedAt.replace(/\.\d+/, ''),
  },
  { key: 'Size', header: 'SIZE', value: ({ Size }) => humanSize(Size) },
  { key: 'Note', header: 'NOTE', value: noteOf },
  { key: 'SnapshotID', header: 'SNAPSHOT', value: ({ SnapshotID }) => SnapshotID, hidden: true },
  { key: 'DataID', header: 'DATA ID', value: ({ DataID }) => DataID, hidden: true },
  { key: 'ClusterID', header: 'CLUSTER', value: ({ ClusterID }) => ClusterID, hidden: true },
];

export function register(backup: Command, context: Context): void {
  backup
    .command('ls')
    .alias('list')
    .description('List the backups that the targets hold, newest first')
    .argument('[volume]', 'only this volume; exits with 1 if it has no backup')
    .addOption(new Option('--cluster', "only backups of the cluster's state").conflicts('stack'))
    .option(...LIST_FORMAT)
    .option('-q, --quiet', 'print IDs only')
    .option('--stack <name>', "only backups of this stack's volumes")
    .option('--target <name>', 'only this target')
    .action((volume: string | undefined, flags: ListFlags) => list(context, volume, flags));
}

/** An unreachable target fails the command, but does not hide the others' backups. */
async function list(context: Context, volume: string | undefined, flags: ListFlags): Promise<void> {
  const { cluster, stack } = flags;
  if (cluster && volume) throw new CliError('specify either a volume or --cluster');
  const lists: BackupObject[][] = [];
  const targets = flags.target ? [flags.target] : await allTargetNames(context);
  await forEachName(context, targets, async (target) => {
    lists.push(await context.api.get('/backups', { target, volume, stack, cluster }));
  });
  if (lists.length === 0) return;
  const backups = lists.flat().sort((a, b) => Date.parse(b.CreatedAt) - Date.parse(a.CreatedAt));
  if (backups.length === 0 && (volume || stack)) {
    // A target that failed may have some.
    if (lists.length < targets.length) return;
    const subject = [volume && `volume ${volume}`, stack && `stack ${stack}`].filter(Boolean);
    const others = flags.target ? await targetsWith(context, { volume, stack }, flags.target) : [];
    const elsewhere = others.length > 0 ? `, but there are some on ${others.join(', ')}` : '';
    throw new CliError(
      `no backup of ${subject.join(' in ')} on ${targets.join(', ')}${elsewhere}: "swarmctl backup ls" lists all backups`,
    );
  }
  printList(context, backups, COLUMNS, flags, ({ ID }) => ID);
}

/** Only for a hint, so it omits the targets that cannot be read. */
async function targetsWith(
  context: Context,
  filter: Readonly<Record<'volume' | 'stack', string | undefined>>,
  except: string,
): Promise<string[]> {
  const names = (await allTargetNames(context).catch(() => [])).filter((name) => name !== except);
  const lists = await Promise.all(
    names.map((target) =>
      context.api.get<BackupObject[]>('/backups', { ...filter, target }).catch(() => []),
    ),
  );
  return names.filter((_, at) => lists[at]?.length);
}
