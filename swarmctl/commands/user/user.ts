import { type Command, Option } from 'commander';
import { ROLES, type Role } from '../../../common/access.ts';
import type { UserObject } from '../../../common/docker/api-users.ts';
import { CliError } from '../../cli-error.ts';
import { type Context, forEachName, print } from '../../context.ts';
import { collect } from '../../options/parse.ts';
import { naturalCompare } from '../../output/human.ts';
import { addInspect } from '../../output/inspect.ts';
import { type Column, LIST_FORMAT, type ListOptions, printList } from '../../output/list.ts';
import { fetchUser, userPath } from '../../user/api.ts';
import { describeExpiry, parseExpiry } from '../../user/expiry.ts';
import {
  addContextFlags,
  type ContextFlags,
  issueContext,
  planContext,
} from '../../user/issue-context.ts';

interface SpecFlags {
  readonly role?: Role;
  readonly stack?: readonly string[];
  readonly allStacks?: boolean;
  readonly expires?: string;
}

const COLUMNS: readonly Column<UserObject>[] = [
  { key: 'ID', header: 'ID', value: ({ ID }) => ID },
  { key: 'Name', header: 'NAME', value: ({ Spec }) => Spec.Name },
  { key: 'Role', header: 'ROLE', value: ({ Spec }) => Spec.Role },
  { key: 'Stacks', header: 'STACKS', value: ({ Spec }) => Spec.Stacks?.join(',') ?? '*' },
  { key: 'Expires', header: 'EXPIRES', value: ({ Spec }) => describeExpiry(Spec.ExpiresAt) },
  { key: 'Certificates', header: 'CERTIFICATES', value: (user) => count(user, 'certificate') },
  { key: 'Tokens', header: 'TOKENS', value: (user) => count(user, 'token') },
];

export function register(user: Command, context: Context): void {
  const create = user
    .command('create')
    .description('Create a user with a client certificate, and write a Docker context for it')
    .argument('<user>')
    .addOption(roleOption().makeOptionMandatory());
  addContextFlags(addScopeFlags(create))
    .addOption(
      new Option('--no-certificate', 'create only the user, for use with tokens').conflicts([
        'context',
        'output',
        'endpoint',
      ]),
    )
    .action((name: string, flags) => createUser(context, name, flags));
  user
    .command('ls')
    .alias('list')
    .description('List users')
    .option(...LIST_FORMAT)
    .option('-q, --quiet', 'print IDs only')
    .action(async (flags: ListOptions) => {
      const users = await context.api.get<UserObject[]>('/users');
      users.sort((a, b) => naturalCompare(a.Spec.Name, b.Spec.Name));
      printList(context, users, COLUMNS, flags, ({ ID }) => ID);
    });
  addInspect(user, context, {
    kind: 'user',
    fetch: (name) => fetchUser(context, name),
    missing: (name) => `Error: no such user: ${name}`,
  });
  const update = user
    .command('update')
    .description("Change a user's role, stacks or expiry; --stack replaces the list")
    .argument('<user>')
    .addOption(roleOption());
  addScopeFlags(update)
    .addOption(new Option('--all-stacks', 'apply the role to all stacks').conflicts('stack'))
    .action((name: string, flags: SpecFlags) => updateUser(context, name, flags));
  user
    .command('rm')
    .alias('remove')
    .description('Remove users, and end their open streams')
    .argument('<user...>')
    .action((names: string[]) =>
      forEachName(context, names, async (name) => {
        await context.api.delete(userPath(name));
        print(context, name);
      }),
    );
}

function roleOption(): Option {
  return new Option('--role <role>', 'role of the user').choices(ROLES);
}

function addScopeFlags(command: Command): Command {
  return command
    .option('--stack <name>', 'limit an operator or deployer to this stack (repeatable)', collect)
    .option('--expires <duration>', 'time until the user expires: 90d, 12h or never', parseExpiry);
}

async function createUser(
  context: Context,
  name: string,
  flags: SpecFlags & ContextFlags & { readonly certificate: boolean },
): Promise<void> {
  const plan = flags.certificate ? await planContext(context, name, flags) : undefined;
  const body = { Name: name, Role: flags.role, Stacks: flags.stack, ExpiresAt: flags.expires };
  const { ID } = await context.api.post<{ ID: string }>('/users/create', { body });
  try {
    if (plan) await issueContext(context, ID, plan);
  } catch (error) {
    // Rolled back, so that the same command can be run again.
    await context.api.delete(userPath(ID)).catch(() => undefined);
    throw error;
  }
  print(context, ID);
}

async function updateUser(context: Context, name: string, flags: SpecFlags): Promise<void> {
  if (Object.keys(flags).length === 0) {
    throw new CliError('nothing to update: use --role, --stack, --all-stacks or --expires');
  }
  const { ID, Version, Spec } = await fetchUser(context, name);
  const Role = flags.role ?? Spec.Role;
  const isSwarmWide = flags.allStacks || Role === 'admin' || Role === 'viewer';
  if (Spec.Role === 'viewer' && !isSwarmWide && !flags.stack) {
    throw new CliError(`say where ${name} becomes ${Role}: use --stack NAME or --all-stacks`);
  }
  const Stacks = flags.stack ?? (isSwarmWide ? [] : Spec.Stacks);
  await context.api.post(`${userPath(ID)}/update`, {
    query: { version: Version.Index },
    body: { ...Spec, Role, Stacks, ExpiresAt: flags.expires ?? Spec.ExpiresAt },
  });
  print(context, name);
}

function count({ Credentials }: UserObject, kind: 'token' | 'certificate'): string {
  const live = Credentials.filter(
    ({ ExpiresAt }) => !ExpiresAt || Date.parse(ExpiresAt) > Date.now(),
  );
  return `${live.filter(({ Kind }) => Kind === kind).length}`;
}
