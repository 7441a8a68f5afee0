import type { Command } from 'commander';
import type { StackObject } from '../../../common/api/stacks/stack.ts';
import { splitPair } from '../../../common/base/text.ts';
import { CliError } from '../../base/cli-error.ts';
import { filterOption } from '../../options/parse.ts';
import type { Context } from '../../output/context.ts';
import { ago, naturalCompare } from '../../output/human.ts';
import { type Column, LIST_FORMAT, type ListOptions, printList } from '../../output/list.ts';
import { fetchDiagnosis } from '../../service/progress/findings.ts';

interface Row extends StackObject {
  /** Empty if the daemon gives no verdicts. */
  readonly Health: string;
}

const COLUMNS: readonly Column<Row>[] = [
  { key: 'Name', header: 'NAME', value: ({ Name }) => Name },
  { key: 'Services', header: 'SERVICES', value: ({ Services }) => `${Services.length}` },
  { key: 'State', header: 'STATE', value: ({ State }) => State },
  { key: 'Revision', header: 'REVISION', value: ({ Revision }) => `${Revision || ''}` },
  {
    key: 'UpdatedAt',
    header: 'UPDATED',
    value: ({ UpdatedAt }) => (UpdatedAt ? ago(UpdatedAt, Date.now()) : ''),
  },
  { key: 'Health', header: 'HEALTH', value: ({ Health }) => Health },
  { key: 'Message', header: 'MESSAGE', value: ({ Message = '' }) => Message, hidden: true },
];

const FILTERS = new Map<string, (stack: StackObject, value: string) => boolean>([
  ['name', ({ Name }, value) => Name.startsWith(value)],
  ['state', ({ State }, value) => State === value],
]);

export function register(stack: Command, context: Context): void {
  stack
    .command('ls')
    .alias('list')
    .description('List stacks')
    .option(...filterOption('name or state'))
    .option(...LIST_FORMAT)
    .option('-q, --quiet', 'print names only')
    .action((flags) => list(context, flags));
}

async function list(
  context: Context,
  flags: ListOptions & { readonly filter: readonly string[] },
): Promise<void> {
  const pairs = flags.filter.map(splitPair);
  const unknown = pairs.find(([key]) => !FILTERS.has(key));
  if (unknown) throw new CliError(`invalid filter "${unknown[0]}": use name or state`);
  // As in Docker's lists, each key must match, with any of its values.
  const matches = (stack: StackObject) =>
    pairs.every(([key]) =>
      pairs.some(([other, value]) => other === key && FILTERS.get(key)?.(stack, value)),
    );
  const stacks = (await context.api.get<StackObject[]>('/stacks')).filter(matches);
  stacks.sort((a, b) => naturalCompare(a.Name, b.Name));
  const showsHealth = stacks.length > 0 && !(flags.quiet && !flags.format);
  const { parts } = (showsHealth && (await fetchDiagnosis(context.api))) || {};
  const verdictOf = (name: string) =>
    parts?.find(({ object }) => object.type === 'stack' && object.name === name)?.verdict;
  const rows = stacks.map((stack) => ({
    ...stack,
    Health: parts ? (verdictOf(stack.Name) ?? 'healthy') : '',
  }));
  printList(context, rows, COLUMNS, flags, ({ Name }) => Name);
}
