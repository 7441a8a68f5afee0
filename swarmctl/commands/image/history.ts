import type { Command } from 'commander';
import { humanSize } from '../../../common/formats/units.ts';
import { PLATFORM_CHECK, platformQuery } from '../../images/platform.ts';
import { imagePath } from '../../images/reference.ts';
import type { Context } from '../../output/context.ts';
import { ago, ellipsis, plainTime, shortId } from '../../output/human.ts';
import { type Column, LIST_FORMAT, type ListOptions, printList } from '../../output/list.ts';

const CREATED_BY_LENGTH = 45;

interface HistoryStep {
  readonly Id: string;
  readonly Created: number;
  readonly CreatedBy: string;
  readonly Size: number;
  readonly Comment: string;
}

interface HistoryFlags extends ListOptions {
  readonly human: boolean;
  readonly platform?: string;
  readonly trunc: boolean;
}

export function register(parent: Command, context: Context): void {
  parent
    .command('history')
    .description('Show the layer history of an image')
    .argument('<image>')
    .option(...LIST_FORMAT)
    .option('-H, --human', 'print ages and rounded sizes; with =false, timestamps and bytes', true)
    .option(...PLATFORM_CHECK)
    .option('--no-trunc', 'do not truncate IDs and commands')
    .option('-q, --quiet', 'print IDs only')
    .action(async (image: string, flags: HistoryFlags) => {
      const steps = await context.api.get<HistoryStep[]>(imagePath(image, 'history'), {
        platform: platformQuery(flags.platform),
      });
      const id = ({ Id }: HistoryStep) => (flags.trunc ? shortId(Id) : Id);
      printList(context, steps, historyColumns(flags, id), flags, id);
    });
}

function historyColumns(
  { human, trunc }: HistoryFlags,
  id: (step: HistoryStep) => string,
): Column<HistoryStep>[] {
  const now = Date.now();
  const created = ({ Created }: HistoryStep) =>
    human ? ago(Created * 1_000, now) : new Date(Created * 1_000).toISOString().replace('.000', '');
  const flat = (text: string) => text.replace(/\t/g, ' ');
  return [
    { key: 'ID', header: 'IMAGE', value: id },
    { key: 'CreatedSince', header: human ? 'CREATED' : 'CREATED AT', value: created },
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
    { key: 'Size', header: 'SIZE', value: ({ Size }) => (human ? humanSize(Size) : String(Size)) },
    { key: 'Comment', header: 'COMMENT', value: ({ Comment }) => Comment },
  ];
}
