import type { Command } from 'commander';
import {
  AUDIT_FILTERS,
  type AuditPage,
  type AuditRecord,
} from '../../../common/api/access/audit.ts';
import { AUDIT_LIMITS } from '../../../common/limits/audit.ts';
import { CliError } from '../../base/cli-error.ts';
import { filtersQuery } from '../../client/client.ts';
import { filterOption } from '../../options/parse.ts';
import { SINCE, toTimestamp, UNTIL } from '../../options/time-range.ts';
import { type Context, isConnectionLost, print } from '../../output/context.ts';
import { jsonLines } from '../../output/json-lines.ts';
import { type Column, printList } from '../../output/list.ts';
import { escapeLine } from '../../output/text-output.ts';

interface AuditFlags {
  filter: string[];
  follow?: boolean;
  format?: string;
  since?: string;
  tail?: string;
  until?: string;
}

const COLUMNS: readonly Column<AuditRecord>[] = [
  { key: 'Time', header: 'TIME', value: (r) => r.Time, cell: (r) => `${r.Time.slice(0, 19)}Z` },
  { key: 'Node', header: 'NODE', value: (r) => r.Node },
  { key: 'User', header: 'USER', value: (r) => r.User, cell: callerText },
  { key: 'Action', header: 'ACTION', value: (r) => r.Action },
  { key: 'Object', header: 'OBJECT', value: (r) => r.Object ?? '' },
  { key: 'Outcome', header: 'OUTCOME', value: (r) => r.Outcome },
  { key: 'Detail', header: 'DETAIL', value: (r) => r.Detail ?? '', cell: detailText },
  { key: 'Error', header: 'ERROR', value: (r) => r.Error ?? '', hidden: true },
  { key: 'From', header: 'FROM', value: (r) => r.From ?? '', hidden: true },
  { key: 'Role', header: 'ROLE', value: (r) => r.Role ?? '', hidden: true },
  { key: 'Stack', header: 'STACK', value: (r) => r.Stack ?? '', hidden: true },
  { key: 'Via', header: 'VIA', value: (r) => r.Via, hidden: true },
];

export function register(parent: Command, context: Context): void {
  parent
    .command('audit')
    .description('Show who changed what: on a manager, in the whole swarm')
    .option(...filterOption(AUDIT_FILTERS.join(', ')))
    .option('--follow', 'keep printing new records')
    .option('--format <template>', 'output format: a Go template or "json"')
    .option(...SINCE)
    .option(
      '-n, --tail <records>',
      `number of newest records to show (default: 100, or ${AUDIT_LIMITS.records.max} with --since)`,
    )
    .option(...UNTIL)
    .action((flags: AuditFlags) => audit(context, flags));
}

async function audit(context: Context, flags: AuditFlags): Promise<void> {
  const { follow, format, since, tail, until } = flags;
  if (tail !== undefined && !/^\d+$/.test(tail)) {
    throw new CliError(`invalid argument "${tail}" for "-n, --tail": use a number of records`);
  }
  if (follow && /^table\b/.test(format ?? '')) {
    throw new CliError('--follow cannot print a table: use --format without "table"');
  }
  const now = Date.now();
  const query = {
    since: toTimestamp(since, now),
    until: toTimestamp(until, now),
    limit: tail ?? (since ? String(AUDIT_LIMITS.records.max) : undefined),
    ...filtersQuery(flags.filter),
  };
  if (!follow) {
    const page = await context.api.get<AuditPage>('/audit', query);
    printList(context, page.Records, COLUMNS, flags, (r) => r.Time);
    return warn(context, page, tail === undefined);
  }
  const answer = await context.api.stream('GET', '/audit', { query: { ...query, follow: '1' } });
  let isFirst = true;
  try {
    for await (const page of jsonLines<AuditPage>(answer)) {
      if (format) printList(context, page.Records, COLUMNS, flags, (r) => r.Time);
      else for (const record of page.Records) print(context, lineOf(record));
      warn(context, page, !isFirst || (tail === undefined && since !== undefined));
      isFirst = false;
    }
  } catch (error) {
    if (!isConnectionLost(error)) throw error;
    throw new CliError('the connection to the daemon was lost: resume with --follow --since TIME');
  }
}

function warn(context: Context, page: AuditPage, mentionsTruncation: boolean): void {
  for (const { Node, Message } of page.Warnings) {
    context.err.write(`${escapeLine(`Warning: node ${Node}: ${Message}`)}\n`);
  }
  const [oldest] = page.Records;
  if (page.Truncated && mentionsTruncation && oldest) {
    context.err.write(`Older records were omitted. To see them, use --until ${oldest.Time}\n`);
  }
}

function lineOf(record: AuditRecord): string {
  const shown = COLUMNS.filter(({ hidden }) => !hidden);
  const cells = shown.map(({ cell, value }) => (cell ?? value)(record));
  return escapeLine(cells.filter(Boolean).join('  '));
}

function callerText({ User, From }: AuditRecord): string {
  const name = User || '-';
  return From && From !== 'uid=0' ? `${name} (${From})` : name;
}

/** Every refusal has the same error code, which the outcome implies. */
function detailText({ Detail, Error: code, Outcome }: AuditRecord): string {
  return [Outcome === 'refused' ? '' : code, Detail].filter(Boolean).join(': ');
}
