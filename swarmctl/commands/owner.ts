import { Argument, type Command } from 'commander';
import {
  OWNER_KINDS,
  type OwnerEntry,
  type OwnerKind,
  type OwnerSetRequest,
  type OwnerShareRequest,
} from '../../common/api/access/owners.ts';
import { CliError } from '../base/cli-error.ts';
import { type Context, print } from '../output/context.ts';
import { naturalCompare } from '../output/human.ts';
import { type Column, LIST_FORMAT, type ListOptions, printList } from '../output/list.ts';

const COLUMNS: readonly Column<OwnerEntry>[] = [
  { key: 'Kind', header: 'KIND', value: ({ Kind }) => Kind },
  { key: 'Name', header: 'NAME', value: ({ Name }) => Name },
  // No stack's name has parentheses.
  { key: 'Owner', header: 'OWNER', value: ({ Stack }) => Stack || '(admins)' },
  {
    key: 'SharedWith',
    header: 'SHARED WITH',
    value: ({ SharedWith, GrantedTo }) =>
      [...SharedWith, ...GrantedTo.map((stack) => `${stack} (as mounted)`)].join(', '),
  },
  { key: 'Undecided', header: 'UNDECIDED', value: ({ Undecided }) => Undecided },
];

const SHARING = {
  share: "Let other stacks' deployers use an object",
  unshare: 'Stop sharing an object; running services keep it',
};

export function register(program: Command, context: Context): void {
  const owner = program.command('owner').description('Manage which stack owns and uses an object');
  owner
    .command('ls')
    .alias('list')
    .description('List services, networks, secrets, configs and volumes with their owners')
    .option('--undecided', 'list only the owners that an admin should confirm')
    .option(...LIST_FORMAT)
    .action(async (flags: ListOptions & { undecided?: boolean }) => {
      const entries = await context.api.get<OwnerEntry[]>('/owners', {
        undecided: flags.undecided,
      });
      entries.sort((a, b) => naturalCompare(a.Kind, b.Kind) || naturalCompare(a.Name, b.Name));
      printList(context, entries, COLUMNS, flags, ({ Name }) => Name);
    });
  owner
    .command('set')
    .description('Hand an object over, with all its versions, or confirm its owner')
    .addArgument(kindArgument(OWNER_KINDS))
    .argument('<name>')
    .option('--stack <stack>', 'give it to this stack')
    .option('--admins', 'give it to the admins')
    .action(async (Kind: OwnerKind, Name: string, flags: { stack?: string; admins?: boolean }) => {
      if (Boolean(flags.stack) === Boolean(flags.admins))
        throw new CliError('specify either --stack or --admins');
      const body: OwnerSetRequest = { Kind, Name, Stack: flags.stack, Admins: flags.admins };
      await context.api.post('/owners/set', { body });
      print(context, Name);
    });
  for (const [verb, description] of Object.entries(SHARING)) {
    owner
      .command(verb)
      .description(description)
      .addArgument(kindArgument(OWNER_KINDS.filter((kind) => kind !== 'service')))
      .argument('<name>')
      .argument('<stack...>', "stack names, or '*' for all stacks")
      .action(async (Kind: OwnerKind, Name: string, Stacks: string[]) => {
        const body: OwnerShareRequest = { Kind, Name, Stacks };
        await context.api.post(`/owners/${verb}`, { body });
        print(context, Name);
      });
  }
}

function kindArgument(kinds: readonly OwnerKind[]): Argument {
  return new Argument('<kind>', 'the kind of object').choices(kinds);
}
