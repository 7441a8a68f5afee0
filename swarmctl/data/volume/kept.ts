import { type Command, InvalidArgumentError } from 'commander';
import {
  KEPT_COPIES_PATH,
  type KeptBackupObject,
  type KeptCopies,
  type KeptCopyObject,
} from '../../../common/api/data/kept-copies.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import { shortBackupId } from '../../../common/data/backups/text.ts';
import { parseDurationNs } from '../../../common/formats/duration.ts';
import { humanSize } from '../../../common/formats/units.ts';
import { CliError } from '../../base/cli-error.ts';
import { ApiError } from '../../client/client.ts';
import { askYesNo } from '../../options/prompt.ts';
import { type Context, print } from '../../output/context.ts';
import { ago, naturalCompare } from '../../output/human.ts';
import { type Column, LIST_FORMAT, type ListOptions, printList } from '../../output/list.ts';

const DAY_MS = 86_400_000;

interface Flags extends ListOptions {
  /** Milliseconds. */
  readonly olderThan?: number;
  readonly remove?: boolean;
  readonly yes?: boolean;
}

export function register(volume: Command, context: Context): void {
  volume
    .command('kept')
    .description('List or remove the copies that restores, imports, moves and promotions have kept')
    .argument('[volume...]', "a volume's NAME for all its kept copies, or one copy as NODE/NAME")
    .option(...LIST_FORMAT)
    .option(
      '--older-than <age>',
      'only copies kept for longer than this, such as 12h or 30d',
      parseAge,
    )
    .option('-q, --quiet', 'print names only')
    .option('--remove', 'remove the listed copies, except those that may be needed')
    .option('-y, --yes', 'do not prompt for confirmation')
    .action((names: string[], flags: Flags) => run(context, names, flags));
}

async function run(context: Context, names: string[], flags: Flags): Promise<void> {
  if (flags.yes && !flags.remove) throw new CliError('--yes requires --remove');
  if (names.includes('')) throw new CliError('a volume name is empty');
  const {
    Backups = [],
    Copies,
    Warnings,
  } = await context.api.get<KeptCopies>(KEPT_COPIES_PATH, { name: names });
  const now = Date.now();
  const copies = Copies.filter(
    ({ KeptAt }) => !flags.olderThan || now - Date.parse(KeptAt) >= flags.olderThan,
  ).sort(
    (a, b) => naturalCompare(a.Volume, b.Volume) || Date.parse(a.KeptAt) - Date.parse(b.KeptAt),
  );
  if (!flags.remove || copies.length > 0) printList(context, copies, columns(now), flags, fullName);
  for (const warning of Warnings) context.err.write(`WARNING: ${warning}\n`);
  if (!flags.quiet && !flags.format)
    for (const backup of Backups) context.err.write(`${describeBackup(backup, now)}\n`);
  if (!flags.remove) return;
  await remove(context, copies, flags);
  if (copies.some((copy) => copy.Spared && names.includes(fullName(copy)))) context.exit.code = 1;
}

async function remove(
  context: Context,
  copies: readonly KeptCopyObject[],
  { yes }: Flags,
): Promise<void> {
  const spare = (copy: KeptCopyObject, reason: string) =>
    context.err.write(`Not removing ${fullName(copy)}: ${reason}\n`);
  for (const copy of copies) if (copy.Spared) spare(copy, copy.Spared);
  const chosen = copies.filter(({ Spared }) => !Spared);
  if (chosen.length === 0)
    return print(context, copies.length > 0 ? 'Nothing was removed.' : 'No kept copies to remove.');
  if (!yes) {
    if (!context.input.isTTY)
      throw new CliError(
        'removing kept copies requires confirmation: run it in a terminal, or add --yes',
      );
    if (!(await askYesNo(context, `Remove ${total(chosen)}? This cannot be undone.`)))
      throw new CliError('Nothing was changed.');
  }
  const removed: KeptCopyObject[] = [];
  const failed: KeptCopyObject[] = [];
  for (const copy of chosen) {
    try {
      await context.api.delete(`${KEPT_COPIES_PATH}/${copy.ID}`);
      removed.push(copy);
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      spare(copy, errorMessage(error));
      if (error.status !== 404) failed.push(copy);
    }
  }
  print(context, `Removed ${total(removed)}.`);
  if (failed.length > 0) throw new CliError(`failed to remove ${total(failed)}`);
}

function columns(now: number): Column<KeptCopyObject>[] {
  return [
    { key: 'Name', header: 'NAME', value: ({ Name }) => Name },
    { key: 'Node', header: 'NODE', value: ({ Node }) => Node.Name },
    {
      key: 'Size',
      header: 'SIZE',
      value: ({ Size }) => (Size === undefined ? 'N/A' : humanSize(Size)),
    },
    { key: 'Kept', header: 'KEPT', value: ({ KeptAt }) => ago(KeptAt, now) },
    { key: 'Cause', header: 'CAUSE', value: ({ Cause }) => Cause },
    {
      key: 'UniqueWrites',
      header: 'UNIQUE WRITES',
      value: (copy) => (copy.MayHaveUniqueWrites ? 'possible' : 'no'),
    },
    { key: 'Live', header: 'LIVE COPY', value: ({ Live }) => Live ?? 'none' },
    { key: 'Volume', header: 'VOLUME', value: ({ Volume }) => Volume, hidden: true },
    { key: 'KeptAt', header: 'KEPT AT', value: ({ KeptAt }) => KeptAt, hidden: true },
    { key: 'Spared', header: 'SPARED', value: ({ Spared }) => Spared ?? '', hidden: true },
  ];
}

/** `--remove` frees the nodes' disks, and leaves these: a backup may then be the last copy of its writes. */
function describeBackup(
  { Cause, ID, Size, TakenAt, Target, Volume }: KeptBackupObject,
  now: number,
): string {
  const cause = Cause === 'emptied' ? 'the last full one' : 'with writes that later ones may lack';
  const facts = [Size && humanSize(Size), TakenAt && ago(TakenAt, now), cause]
    .filter(Boolean)
    .join(', ');
  return `Also kept: a backup of ${Volume} (${facts}). To remove it: swarmctl backup rm --target ${Target} ${shortBackupId(ID)}`;
}

function fullName({ Name, Node }: KeptCopyObject): string {
  return `${Node.Name}/${Name}`;
}

function total(copies: readonly KeptCopyObject[]): string {
  const bytes = copies.reduce((sum, { Size = 0 }) => sum + Size, 0);
  return `${copies.length} kept ${copies.length === 1 ? 'copy' : 'copies'} (${humanSize(bytes)})`;
}

function parseAge(text: string): number {
  const ms = /^\d+d$/.test(text)
    ? Number.parseInt(text, 10) * DAY_MS
    : (parseDurationNs(text) ?? -1) / 1e6;
  if (ms >= 0) return ms;
  throw new InvalidArgumentError(`"${text}" is not an age such as 12h or 30d.`);
}
