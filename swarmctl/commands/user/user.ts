import { type Command, InvalidArgumentError, Option } from 'commander';
import { GRANTS, type Grant, ROLES, type Role } from '../../../common/api/access/roles.ts';
import type { UserObject } from '../../../common/api/access/users.ts';
import { CliError } from '../../base/cli-error.ts';
import { fetchUser, userPath } from '../../cluster/user/api.ts';
import { describeExpiry, parseExpiry } from '../../cluster/user/expiry.ts';
import {
  addContextFlags,
  type ContextFlags,
  issueContext,
  planContext,
} from '../../cluster/user/issue-context.ts';
import { collect } from '../../options/parse.ts';
import { type Context, print } from '../../output/context.ts';
import { naturalCompare } from '../../output/human.ts';
import { addInspect } from '../../output/inspect.ts';
import { type Column, LIST_FORMAT, type ListOptions, printList } from '../../output/list.ts';
import { removeEach } from '../../output/remove.ts';

interface SpecFlags {
  readonly role?: Role;
  readonly grant?: readonly Grant[];
  readonly grantAdd?: readonly Grant[];
  readonly grantRm?: readonly Grant[];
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
  { key: 'Grants', header: 'GRANTS', value: ({ Spec }) => Spec.Grants?.join(',') ?? '' },
];

export function register(user: Command, context: Context): void {
  const create = user
    .command('create')
    .description(
      "Create a user with a client certificate and its Docker context; opens the managers' user port",
    )
    .argument('<user>')
    .addOption(roleOption().makeOptionMandatory())
    .option(
      '--grant <right>',
      `give a right besides the role's: ${GRANTS.join(', ')}`,
      collectGrant,
    );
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
    .description("Change a user's role, grants, stacks or expiry; --stack replaces the list")
    .argument('<user>')
    .addOption(roleOption())
    .option('--grant-add <right>', `add a grant: ${GRANTS.join(', ')}`, collectGrant)
    .option('--grant-rm <right>', 'remove a grant, and end the streams that used it', collectGrant);
  addScopeFlags(update)
    .addOption(new Option('--all-stacks', 'apply the role to all stacks').conflicts('stack'))
    .action((name: string, flags: SpecFlags) => updateUser(context, name, flags));
  user
    .command('rm')
    .alias('remove')
    .description('Remove users, and end their open streams')
    .argument('<user...>')
    .action((names: string[]) => removeEach(context, names, userPath));
}

function roleOption(): Option {
  return new Option('--role <role>', 'role of the user').choices(ROLES);
}

function collectGrant(value: string, before: readonly Grant[] = []): Grant[] {
  const grant = GRANTS.find((each) => each === value);
  if (grant) return [...before, grant];
  throw new InvalidArgumentError(`Allowed choices are ${GRANTS.join(', ')}.`);
}

function addScopeFlags(command: Command): Command {
  return command
    .option(
      '--stack <name>',
      "limit an operator, a deployer or a viewer's grants to this stack (repeatable)",
      collect,
    )
    .option('--expires <duration>', 'time until the user expires: 90d, 12h or never', parseExpiry);
}

async function createUser(
  context: Context,
  name: string,
  flags: SpecFlags & ContextFlags & { readonly certificate: boolean },
): Promise<void> {
  const plan = flags.certificate ? await planContext(context, name, flags) : undefined;
  const body = {
    Name: name,
    Role: flags.role,
    Grants: flags.grant,
    Stacks: flags.stack,
    ExpiresAt: flags.expires,
  };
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
    throw new CliError(
      'nothing to update: use --role, --grant-add, --grant-rm, --stack, --all-stacks or --expires',
    );
  }
  const { ID, Version, Spec } = await fetchUser(context, name);
  const Role = flags.role ?? Spec.Role;
  const kept = (Spec.Grants ?? []).filter((grant) => !flags.grantRm?.includes(grant));
  const grants = [...kept, ...(flags.grantAdd ?? [])];
  // Releases before 0.4.0 refuse the field.
  const Grants = grants.length > 0 ? grants : undefined;
  const isSwarmWide = flags.allStacks || Role === 'admin' || (Role === 'viewer' && !Grants);
  if (Spec.Role === 'viewer' && Role !== 'viewer' && !isSwarmWide && !flags.stack) {
    throw new CliError(`say where ${name} becomes ${Role}: use --stack NAME or --all-stacks`);
  }
  const Stacks = flags.stack ?? (isSwarmWide ? [] : Spec.Stacks);
  await context.api.post(`${userPath(ID)}/update`, {
    query: { version: Version.Index },
    body: { ...Spec, Role, Grants, Stacks, ExpiresAt: flags.expires ?? Spec.ExpiresAt },
  });
  print(context, name);
}

function count({ Credentials }: UserObject, kind: 'token' | 'certificate'): string {
  const live = Credentials.filter(
    ({ ExpiresAt }) => !ExpiresAt || Date.parse(ExpiresAt) > Date.now(),
  );
  return `${live.filter(({ Kind }) => Kind === kind).length}`;
}
