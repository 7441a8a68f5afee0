import type { Command } from 'commander';
import { systemClock } from '../../../common/async/clock.ts';
import { type RetryPolicy, retry } from '../../../common/async/retry.ts';
import { CliError } from '../../base/cli-error.ts';
import { ApiError } from '../../client/client.ts';
import { EXIT_NOT_RUN, startExitCode } from '../../container/create.ts';
import { DETACH_KEYS } from '../../container/flags.ts';
import { READ_ESCAPE } from '../../container/foreground.ts';
import { containerPath } from '../../container/paths.ts';
import {
  consoleSize,
  followSize,
  requireTerminal,
  runSession,
  type TerminalSize,
} from '../../container/session.ts';
import { ENV, environment } from '../../options/environment.ts';
import { collect } from '../../options/parse.ts';
import { type Context, describeError } from '../../output/context.ts';

interface ExecFlags {
  detach?: boolean;
  detachKeys?: string;
  env: string[];
  envFile: string[];
  interactive?: boolean;
  privileged?: boolean;
  tty?: boolean;
  user?: string;
  workdir?: string;
}

/** A new process gets its TTY shortly after it starts; resizing fails until then. */
const RESIZE_RETRY: RetryPolicy = {
  attempts: 10,
  delayMs: (attempt) => 20 * attempt,
  isRetryable: (error) => error instanceof ApiError,
};

export function register(parent: Command, context: Context): void {
  parent
    .command('exec')
    .description('Run a command in a running container')
    .argument('<container>')
    .argument('<command...>')
    .passThroughOptions()
    .option('-d, --detach', 'run in the background')
    .option(...DETACH_KEYS)
    .option(...ENV)
    .option('--env-file <file>', 'read environment variables from a file', collect, [])
    .option('-i, --interactive', 'keep stdin open')
    .option('--privileged', 'grant all Linux capabilities')
    .option('-t, --tty', 'allocate a pseudo-terminal (TTY)')
    .option('-u, --user <name|uid[:group|gid]>', 'user, and optionally group, to run as')
    .option('-w, --workdir <path>', 'working directory in the container')
    .action((container: string, command: string[], flags: ExecFlags) =>
      exec(context, container, command, flags),
    );
}

export async function exec(
  context: Context,
  container: string,
  command: readonly string[],
  flags: ExecFlags,
): Promise<void> {
  const tty = flags.tty ?? false;
  const stdin = !flags.detach && (flags.interactive ?? false);
  requireTerminal(context, { tty, stdin });
  const { Id } = await context.api.post<{ Id: string }>(containerPath(container, 'exec'), {
    body: {
      Cmd: command,
      AttachStdin: stdin,
      AttachStdout: !flags.detach,
      AttachStderr: !flags.detach,
      Tty: tty,
      ConsoleSize: tty ? consoleSize(context) : undefined,
      Detach: flags.detach ?? false,
      DetachKeys: flags.detachKeys ?? '',
      Env: environment(flags.envFile, flags.env, context),
      Privileged: flags.privileged ?? false,
      User: flags.user ?? '',
      WorkingDir: flags.workdir ?? '',
    },
  });
  if (flags.detach) {
    const body = { Detach: true, Tty: tty };
    await context.api.post(`/exec/${Id}/start`, { body }).catch(notStarted);
    return;
  }
  await join(context, Id, { tty, stdin, detachKeys: flags.detachKeys });
}

async function join(
  context: Context,
  id: string,
  session: { tty: boolean; stdin: boolean; detachKeys: string | undefined },
): Promise<void> {
  const body = { Detach: false, Tty: session.tty };
  const connection = await context.api.hijack(`/exec/${id}/start`, { body }).catch(notStarted);
  const resize = (query: TerminalSize) =>
    retry(systemClock, RESIZE_RETRY, () =>
      context.api.post(`/exec/${id}/resize`, { query: { ...query } }),
    );
  const stopResizing = session.tty ? followSize(context, resize) : () => {};
  try {
    if ((await runSession(context, connection, session)) === 'detached') {
      context.err.write(`${READ_ESCAPE}\n`);
      return;
    }
  } finally {
    stopResizing();
  }
  const { ExitCode } = await context.api.get<{ ExitCode: number | null }>(`/exec/${id}/json`);
  context.exit.code = ExitCode ?? 0;
}

/** Exit code 126 or 127 if the command cannot be run, as in a shell. */
function notStarted(error: unknown): never {
  const code = startExitCode(error);
  throw new CliError(describeError(error), code === EXIT_NOT_RUN ? 1 : code);
}
