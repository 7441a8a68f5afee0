import type { Command } from 'commander';
import type { IssuedToken, UserCredential } from '../../../common/api/access/users.ts';
import { CliError } from '../../base/cli-error.ts';
import { fetchUser, userPath } from '../../cluster/user/api.ts';
import { describeExpiry, parseExpiry } from '../../cluster/user/expiry.ts';
import {
  addContextFlags,
  type ContextFlags,
  issueContext,
  planContext,
} from '../../cluster/user/issue-context.ts';
import { type Context, print } from '../../output/context.ts';
import { ago } from '../../output/human.ts';
import { type Column, LIST_FORMAT, type ListOptions, printList } from '../../output/list.ts';
import { removeEach } from '../../output/remove.ts';

interface IssueFlags {
  readonly description?: string;
  readonly expires?: string;
}

const COLUMNS: readonly Column<UserCredential>[] = [
  { key: 'ID', header: 'ID', value: ({ ID }) => ID },
  { key: 'Description', header: 'DESCRIPTION', value: ({ Description }) => Description },
  { key: 'Created', header: 'CREATED', value: ({ CreatedAt }) => ago(CreatedAt, Date.now()) },
  { key: 'Expires', header: 'EXPIRES', value: ({ ExpiresAt }) => describeExpiry(ExpiresAt) },
];

export function register(user: Command, context: Context): void {
  const renew = user
    .command('renew')
    .description('Issue another certificate and write its Docker context; earlier ones stay valid');
  addContextFlags(addIssueFlags(renew, '365d')).action(
    async (name: string, flags: IssueFlags & ContextFlags) => {
      if (flags.expires === '') throw new CliError('a certificate must expire: give a duration');
      const { ID, Spec } = await fetchUser(context, name);
      const plan = await planContext(context, Spec.Name, flags);
      print(context, await issueContext(context, ID, plan, bodyOf(flags)));
    },
  );

  const certificate = user.command('certificate').description("Manage a user's certificates");
  addListAndRevoke(certificate, context, 'certificate');

  const token = user.command('token').description("Manage a user's bearer tokens");
  const create = token.command('create').description('Create a token and print it, only this once');
  addIssueFlags(create, 'never').action(async (name: string, flags: IssueFlags) => {
    const body = bodyOf(flags);
    const { Token } = await context.api.post<IssuedToken>(`${userPath(name)}/tokens`, { body });
    print(context, Token);
  });
  addListAndRevoke(token, context, 'token');
}

function addIssueFlags(command: Command, lifetime: string): Command {
  return command
    .argument('<user>')
    .option('--description <text>', 'where the credential is used')
    .option('--expires <duration>', `time until it expires (default: ${lifetime})`, parseExpiry);
}

function bodyOf({ description = '', expires = '' }: IssueFlags) {
  return { Description: description, ExpiresAt: expires };
}

function addListAndRevoke(parent: Command, context: Context, kind: UserCredential['Kind']): void {
  parent
    .command('ls')
    .alias('list')
    .description(`List the ${kind}s of a user`)
    .argument('<user>')
    .option(...LIST_FORMAT)
    .option('-q, --quiet', 'print IDs only')
    .action(async (name: string, flags: ListOptions) => {
      const { Credentials } = await fetchUser(context, name);
      const rows = Credentials.filter(({ Kind }) => Kind === kind);
      printList(context, rows, COLUMNS, flags, ({ ID }) => ID);
    });
  parent
    .command('revoke')
    .alias('rm')
    .description(`Revoke ${kind}s, and end the streams opened with them`)
    .argument('<user>')
    .argument('<id...>')
    .action((name: string, ids: string[]) =>
      removeEach(context, ids, (id) => `${userPath(name)}/credentials/${encodeURIComponent(id)}`),
    );
}
