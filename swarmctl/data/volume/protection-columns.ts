import type { VolumeProtectionObject } from '../../../common/api/data/volume-policies.ts';
import { formatDuration } from '../../../common/formats/duration.ts';
import type { Context } from '../../output/context.ts';
import { naturalCompare } from '../../output/human.ts';
import type { Column } from '../../output/list.ts';
import { renderTable } from '../../output/table.ts';

type Protection = VolumeProtectionObject | undefined;

/** The plain table has each column only if a row has a value for it. */
export function protectionColumns<T>(
  rows: readonly T[],
  protectionOf: (row: T) => Protection,
): Column<T>[] {
  const now = Date.now();
  const columns: Column<T>[] = [
    { key: 'Standby', header: 'STANDBY', value: (row) => standbyText(protectionOf(row), now) },
    { key: 'Backup', header: 'BACKUP', value: (row) => backupText(protectionOf(row), now) },
  ];
  return columns.map((column) => ({ ...column, hidden: !rows.some(column.value) }));
}

/** Goes to stderr, because scripts take the rows of `volume ls` for this node's volumes. */
export function noteOtherNodes(
  context: Context,
  protections: readonly VolumeProtectionObject[],
): void {
  if (protections.length === 0) return;
  const columns = protectionColumns(protections, (row) => row).filter(({ hidden }) => !hidden);
  const cells = protections
    .toSorted((a, b) => naturalCompare(a.Volume, b.Volume))
    .map((row) => [row.Volume, row.Home ?? '', ...columns.map(({ value }) => value(row))]);
  const table = renderTable(['VOLUME NAME', 'HOME', ...columns.map(({ header }) => header)], cells);
  context.err.write(`\nStandby copies and backups of volumes on other nodes:\n${table}\n`);
}

function standbyText(protection: Protection, now: number): string {
  if (!protection?.Standby) return '';
  const { Copy, Overdue, Error: error } = protection.Standby;
  const text = Copy ? `${ageText(Copy.TakenAt, now)} ago on ${Copy.Node}` : 'none yet';
  if (Overdue) return `${text} (overdue)`;
  return error ? `${text} (failing)` : text;
}

function backupText(protection: Protection, now: number): string {
  if (!protection?.Backup) return '';
  const { LastSuccessAt, Target, FormerTarget, Error: error } = protection.Backup;
  const none = FormerTarget ? `none yet on ${Target}, earlier ones on ${FormerTarget}` : 'none yet';
  const text = LastSuccessAt ? `${ageText(LastSuccessAt, now)} ago to ${Target}` : none;
  return error ? `${text} (failing)` : text;
}

function ageText(time: string, now: number): string {
  return formatDuration(1_000 * Math.max(1, Math.ceil((now - Date.parse(time)) / 1_000)));
}
