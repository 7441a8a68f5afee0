import type { Command } from 'commander';
import { humanSize } from '../../../common/docker/units.ts';
import type { Context } from '../../context.ts';
import { imagePath } from '../../images/reference.ts';
import { ago, ellipsis, plainTime, shortId } from '../../output/human.ts';
import { type Column, LIST_FORMAT, printList } from '../../output/list.ts';

const CREATED_BY_LENGTH = 45;

interface HistoryStep {
  readonly Id: string;
  readonly Created: number;
  readonly CreatedBy: string;
  readonly Size: number;
  readonly Comment: string;
}

export function register(parent: Command, context: Context): void {
  parent
    .command('history')
    .description('Show the layer history of an image')
    .argument('<image>')
    .option(...LIST_FORMAT)
    .option('--no-trunc', 'do not truncate IDs and commands')
    .option('-q, --quiet', 'print IDs only')
    .action(async (image: string, flags: { format?: string; quiet?: boolean; trunc: boolean }) => {
      const steps = await context.api.get<HistoryStep[]>(imagePath(image, 'history'));
      const id = ({ Id }: HistoryStep) => (flags.trunc ? shortId(Id) : Id);
      printList(context, steps, historyColumns(flags.trunc, id), flags, id);
    });
}

function historyColumns(trunc: boolean, id: (step: HistoryStep) => string): Column<HistoryStep>[] {
  const now = Date.now();
  const flat = (text: string) => text.replace(/\t/g, ' ');
  return [
    { key: 'ID', header: 'IMAGE', value: id },
    { key: 'CreatedSince', header: 'CREATED', value: ({ Created }) => ago(Created * 1_000, now) },
    {
      key: 'CreatedAt',
      header: 'CREATED AT',
      value: ({ Created }) => plainTime(Created),
      hidden: true,
    },
    {
      key: 'CreatedBy',
      header: 'CREATED BY',
      value: ({ CreatedBy }) =>
        trunc ? ellipsis(flat(CreatedBy), CREATED_BY_LENGTH) : flat(CreatedBy),
    },
    { key: 'Size', header: 'SIZE', value: ({ Size }) => humanSize(Size) },
    { key: 'Comment', header: 'COMMENT', value: ({ Comment }) => Comment },
  ];
}
