import type { Command } from 'commander';
import { CliError } from '../../base/cli-error.ts';
import { notRun, startExitCode } from '../../container/create.ts';
import { DETACH_KEYS, SIG_PROXY } from '../../container/flags.ts';
import { runInForeground } from '../../container/foreground.ts';
import { type ContainerDetail, inspectContainer } from '../../container/inspect.ts';
import { containerPath } from '../../container/paths.ts';
import { requireTerminal } from '../../container/session.ts';
import { startWaiting } from '../../container/wait.ts';
import { refuseFlag } from '../../options/docker-flags.ts';
import { type Context, forEachName, print } from '../../output/context.ts';

interface AttachFlags {
  detachKeys?: string;
  sigProxy: boolean;
  /** `false` with --no-stdin. */
  stdin: boolean;
}

interface StartFlags {
  attach?: boolean;
  detachKeys?: string;
  interactive?: boolean;
}

export function register(parent: Command, context: Context): void {
  parent
    .command('attach')
    .description('Attach the terminal to a running container')
    .argument('<container>')
    .option(...DETACH_KEYS)
    .option('--no-stdin', 'attach to stdout and stderr only')
    .option(...SIG_PROXY)
    .action((name: string, flags: AttachFlags) => attach(context, name, flags));
  const startCommand = parent
    .command('start')
    .description('Start stopped containers')
    .argument('<container...>')
    .option('-a, --attach', 'attach to stdout and stderr, and forward signals')
    .option(...DETACH_KEYS)
    .option('-i, --interactive', 'attach to stdin')
    .action((names: string[], flags: StartFlags) => start(context, names, flags));
  for (const flag of ['--checkpoint <name>', '--checkpoint-dir <path>']) {
    refuseFlag(startCommand, flag, 'the engine cannot checkpoint or restore processes (CRIU)');
  }
}

async function attach(context: Context, name: string, flags: AttachFlags): Promise<void> {
  const container = await inspectContainer(context, name);
  requireRunning(container);
  const { Tty: tty, OpenStdin } = container.Config;
  const session = { tty, stdin: flags.stdin && OpenStdin };
  requireTerminal(context, session);
  context.exit.code = await runInForeground(context, name, {
    ...session,
    stdout: true,
    stderr: true,
    detachKeys: flags.detachKeys,
    sigProxy: flags.sigProxy,
    wait: () => startWaiting(context, container.Id, 'not-running'),
  });
}

function requireRunning({ State }: ContainerDetail): void {
  if (!State.Running) {
    throw new CliError('cannot attach to a stopped container, start it first');
  }
  if (State.Paused) throw new CliError('cannot attach to a paused container, unpause it first');
  if (State.Restarting) {
    throw new CliError('cannot attach to a restarting container, wait until it is running');
  }
}

async function start(context: Context, names: readonly string[], flags: StartFlags): Promise<void> {
  if (flags.attach || flags.interactive) {
    if (names.length > 1) {
      throw new CliError('you cannot start and attach multiple containers at once');
    }
    return startAttached(context, names[0] as string, flags);
  }
  await forEachName(context, names, async (name) => {
    await context.api.post(containerPath(name, 'start'));
    print(context, name);
  });
}

async function startAttached(context: Context, name: string, flags: StartFlags): Promise<void> {
  const { Id, Config, HostConfig, State } = await inspectContainer(context, name);
  const session = { tty: Config.Tty, stdin: Boolean(flags.interactive && Config.OpenStdin) };
  requireTerminal(context, session);
  const ends = State.Running ? 'not-running' : 'next-exit';
  context.exit.code = await runInForeground(context, Id, {
    ...session,
    stdout: true,
    stderr: true,
    detachKeys: flags.detachKeys,
    sigProxy: true,
    wait: () => startWaiting(context, Id, HostConfig.AutoRemove ? 'removed' : ends),
    start: () =>
      context.api.post(containerPath(Id, 'start')).catch((error) => {
        throw notRun(error, startExitCode(error));
      }),
  });
}
