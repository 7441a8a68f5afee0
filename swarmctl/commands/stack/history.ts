import type { Command } from 'commander';
import type {
  StackPlan,
  StackRevision,
  StackRollbackRequest,
} from '../../../common/api/stacks/stack.ts';
import { planLines } from '../../../common/stacks/plan-lines.ts';
import { CliError } from '../../base/cli-error.ts';
import { parseCount } from '../../options/parse.ts';
import { RESTORE_ACCESS, type RestoreAccessFlag } from '../../options/restore-access.ts';
import { type Context, print } from '../../output/context.ts';
import { ago, ellipsis } from '../../output/human.ts';
import { type Column, LIST_FORMAT, type ListOptions, printList } from '../../output/list.ts';
import { revisionsOf, stackPath } from '../../stack/api.ts';
import {
  type ApplyFlags,
  addApplyOptions,
  applyOptions,
  followPlan,
} from '../../stack/deploy/apply.ts';
import {
  addProjectOptions,
  namesProject,
  type ProjectFlags,
  projectName,
  STACK_ARGUMENT,
  splitStack,
} from '../../stack/project.ts';

const CELL_LENGTH = 60;

const COLUMNS: readonly Column<StackRevision>[] = [
  { key: 'Revision', header: 'REVISION', value: ({ Revision }) => `${Revision}` },
  {
    key: 'CreatedAt',
    header: 'CREATED',
    value: ({ CreatedAt }) => CreatedAt,
    cell: ({ CreatedAt }) => ago(CreatedAt, Date.now()),
  },
  { key: 'State', header: 'STATE', value: ({ State }) => State },
  {
    key: 'Changes',
    header: 'CHANGES',
    value: summaryOf,
    cell: (revision) => ellipsis(summaryOf(revision), CELL_LENGTH),
  },
  { key: 'Message', header: 'MESSAGE', value: ({ Message = '' }) => Message },
];

export function register(stack: Command, context: Context): void {
  addProjectOptions(stack.command('history'))
    .description('List the revisions of a stack, or show the changes of one')
    .argument(...STACK_ARGUMENT)
    .argument('[revision]', 'the revision to show', parseCount)
    .option(...LIST_FORMAT)
    .option('-q, --quiet', 'print revision numbers only')
    .action(
      async (
        first: string | undefined,
        second: number | undefined,
        flags: ListOptions & ProjectFlags,
      ) => history(context, ...(await revisionOperands(context, first, second, flags)), flags),
    );
  addProjectOptions(addApplyOptions(stack.command('rollback')))
    .description('Restore an earlier revision of a stack, and wait until it is healthy')
    .argument(...STACK_ARGUMENT)
    .argument('[revision]', 'default: the last successful one before the current', parseCount)
    .option(...RESTORE_ACCESS)
    .action(
      async (
        first: string | undefined,
        second: number | undefined,
        flags: ApplyFlags & ProjectFlags & RestoreAccessFlag,
      ) => {
        const [name, Revision] = await revisionOperands(context, first, second, flags);
        const body: StackRollbackRequest = {
          ...applyOptions(flags),
          ...(Revision !== undefined && { Revision }),
          ...(flags.restoreAccess && { RestoreAccess: true }),
        };
        const plan = await context.api.post<StackPlan>(stackPath(name, 'rollback'), { body });
        await followPlan(context, name, plan, flags);
      },
    );
}

/** A lone number is a revision of the project's stack, unless a stack has that name. */
async function revisionOperands(
  context: Context,
  first: string | undefined,
  second: number | undefined,
  flags: ProjectFlags,
): Promise<[stack: string, revision: number | undefined]> {
  if (first === undefined) return [await projectName(context, flags), undefined];
  if (second === undefined && /^\d+$/.test(first)) {
    const { stack, rest } = await splitStack(context, [first], flags);
    return [stack.Name, rest.length > 0 ? parseCount(first) : undefined];
  }
  if (namesProject(flags))
    throw new CliError('name the stack once: as an argument, or with an option');
  return [first, second];
}

async function history(
  context: Context,
  name: string,
  wanted: number | undefined,
  flags: ListOptions,
): Promise<void> {
  const all = await revisionsOf(context, name);
  const shown = all.filter(({ Revision }) => wanted === undefined || Revision === wanted);
  if (wanted !== undefined && shown.length === 0) {
    const kept = all.map(({ Revision }) => Revision).join(', ') || 'none';
    throw new CliError(`stack ${name} has no revision ${wanted}; it has ${kept}`);
  }
  printList(context, shown, COLUMNS, flags, ({ Revision }) => `${Revision}`);
  if (wanted === undefined || flags.format || flags.quiet) return;
  const changes = shown.flatMap(({ Changes }) => Changes);
  print(context, ['', ...planLines(changes, { verbose: true, stack: name })].join('\n'));
}

function summaryOf({ Changes, RollbackOf }: StackRevision): string {
  if (RollbackOf) return `rollback to revision ${RollbackOf}`;
  // Services tell the most, and the table cuts the text.
  const services = Changes.filter(({ Kind }) => Kind === 'service');
  const listed = services.length > 0 ? services : Changes;
  return listed.map(({ Action, Name }) => `${Action} ${Name}`).join(', ');
}
