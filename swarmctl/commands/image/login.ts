import type { Command } from 'commander';
import { readAtMost } from '../../../common/async/read-at-most.ts';
import type { RegistryAuth } from '../../../common/docker/images/registry-auth.ts';
import { decodeText } from '../../../common/formats/text-file.ts';
import { REQUEST_LIMITS } from '../../../common/limits/http.ts';
import { limitExceeded } from '../../../common/limits/limit.ts';
import { CliError } from '../../base/cli-error.ts';
import { LoginStore, serverOf } from '../../images/login-store.ts';
import { prompt, promptSecret } from '../../options/prompt.ts';
import { type Context, print } from '../../output/context.ts';

interface LoginFlags {
  username?: string;
  password?: string;
  passwordStdin?: boolean;
}

export function register(parent: Command, context: Context): void {
  parent
    .command('login')
    .description('Log in to a registry (default: Docker Hub)')
    .argument('[server]')
    .option('-u, --username <name>', 'username')
    .option('-p, --password <password>', 'password or access token; prefer --password-stdin')
    .option('--password-stdin', 'read the password or access token from stdin')
    .action((address: string | undefined, flags: LoginFlags) =>
      login(context, serverOf(address?.trim() ?? ''), flags),
    );
  parent
    .command('logout')
    .description('Remove the stored login for a registry (default: Docker Hub)')
    .argument('[server]')
    .action(async (address: string | undefined) => {
      const server = serverOf(address?.trim() ?? '');
      const wasStored = await new LoginStore(context, { willWrite: true }).erase(server);
      print(
        context,
        `${wasStored ? 'Removing login credentials for' : 'Not logged in to'} ${server}`,
      );
    });
}

async function login(context: Context, server: string, flags: LoginFlags): Promise<void> {
  const store = new LoginStore(context, { willWrite: true });
  const warn = (text: string) => void context.err.write(`WARNING: ${text}\n`);
  const given = await givenPassword(context, flags, warn);
  const stored = flags.username || given ? undefined : await store.get(server, warn);
  if (stored?.password || stored?.identitytoken) {
    print(context, 'Authenticating with existing credentials...');
    try {
      return print(context, (await verify(context, stored)).Status);
    } catch (error) {
      if (!context.input.isTTY) throw error;
      warn('the stored credentials were not accepted');
    }
  }
  if (!(flags.username && given) && !context.input.isTTY) {
    throw new CliError(
      'cannot prompt for a login without a terminal: use --username and --password-stdin',
    );
  }
  const username = (flags.username ?? (await prompt(context, 'Username: '))).trim();
  if (username === '') throw new CliError('a username is required');
  const password = given ?? (await promptSecret(context, 'Password: '));
  if (password === '') throw new CliError('a password is required');
  const auth = { username, password, serveraddress: server };
  const { IdentityToken: identitytoken, Status } = await verify(context, auth);
  const { hasHelper } = await store.store(server, { ...auth, identitytoken });
  if (!hasHelper) {
    warn(
      `the password is stored unencrypted in ${store.path}; set "credsStore" there to use a credential helper`,
    );
  }
  print(context, Status);
}

/** The daemon checks the login, because its CAs, proxy and insecure registries are what pulls use. */
function verify(context: Context, auth: RegistryAuth) {
  return context.api.post<{ Status: string; IdentityToken?: string }>('/auth', { body: auth });
}

async function givenPassword(
  context: Context,
  { password, passwordStdin, username }: LoginFlags,
  warn: (text: string) => void,
): Promise<string | undefined> {
  if (!passwordStdin) {
    if (password)
      warn('--password is visible to other users of this machine; use --password-stdin');
    return password;
  }
  if (password !== undefined)
    throw new CliError('--password and --password-stdin are mutually exclusive');
  if (!username) throw new CliError('--password-stdin requires --username');
  const limit = REQUEST_LIMITS.registryAuth;
  const tooLong = () => limitExceeded(limit, 'the password', limit.max + 1);
  // A password may have several lines: Google's service account keys do.
  const text = decodeText(await readAtMost(context.input, limit.max, tooLong)).replace(/\n$/, '');
  if (text === '') throw new CliError('the password on stdin is empty');
  return text;
}
