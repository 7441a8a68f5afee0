import type { Command } from 'commander';
import { ApiError, isNotFound } from '../../client/client.ts';
import { containerPath } from '../../container/paths.ts';
import type { WaitAnswer } from '../../container/wait.ts';
import { aliasFlag } from '../../options/docker-flags.ts';
import { parseInteger } from '../../options/parse.ts';
import { type Context, describeError, forEachName, print } from '../../output/context.ts';

interface StopFlags {
  signal?: string;
  timeout?: number;
}

interface RemoveFlags {
  force?: boolean;
  link?: boolean;
  volumes?: boolean;
}

/** Commands that change a container's state and print its name. */
export function register(parent: Command, context: Context): void {
  for (const [name, text] of [
    ['stop', 'Stop running containers'],
    ['restart', 'Restart containers'],
  ] as const) {
    const command = parent
      .command(name)
      .description(text)
      .argument('<container...>')
      .option('-s, --signal <signal>', "signal to send (default: the container's stop signal)")
      .option(
        '-t, --timeout <seconds>',
        'seconds to wait before SIGKILL; -1 waits indefinitely',
        parseInteger,
      )
      .action((names: string[], { signal, timeout }: StopFlags) =>
        post(context, names, name, { signal, t: timeout }),
      );
    aliasFlag(command, '--time', '--timeout');
  }
  parent
    .command('kill')
    .description('Send a signal to running containers')
    .argument('<container...>')
    .option('-s, --signal <signal>', 'signal to send (default: SIGKILL)')
    .action((names: string[], { signal }) => post(context, names, 'kill', { signal }));
  for (const [name, text] of [
    ['pause', 'Suspend all processes in containers'],
    ['unpause', 'Resume paused containers'],
  ] as const) {
    parent
      .command(name)
      .description(text)
      .argument('<container...>')
      .action((names: string[]) => post(context, names, name, {}));
  }
  addRemove(parent, context);
  addRename(parent, context);
  addWait(parent, context);
}

function post(
  context: Context,
  names: readonly string[],
  action: string,
  query: Record<string, string | number | undefined>,
): Promise<void> {
  return forEachName(context, names, async (name) => {
    await context.api.post(containerPath(name, action), { query });
    print(context, name);
  });
}

function addRemove(parent: Command, context: Context): void {
  parent
    .command('rm')
    .alias('remove')
    .description('Remove containers')
    .argument('<container...>')
    .option('-f, --force', 'kill a running container (SIGKILL) before removing it')
    .option('-l, --link', 'remove the named link instead of the container')
    .option('-v, --volumes', 'also remove its anonymous volumes')
    .action((names: string[], flags: RemoveFlags) =>
      forEachName(context, names, (name) => remove(context, name, flags)),
    );
}

async function remove(context: Context, name: string, flags: RemoveFlags): Promise<void> {
  const query = {
    force: flags.force ? 1 : undefined,
    link: flags.link ? 1 : undefined,
    v: flags.volumes ? 1 : undefined,
  };
  try {
    await context.api.delete(containerPath(name), query);
    print(context, name);
  } catch (error) {
    // With --force, a missing container counts as removed.
    if (!(flags.force && isNotFound(error))) throw error;
    context.err.write(`${describeError(error)}\n`);
  }
}

function addRename(parent: Command, context: Context): void {
  parent
    .command('rename')
    .description('Rename a container')
    .argument('<container>')
    .argument('<new-name>')
    .action(async (container: string, name: string) => {
      await context.api.post(containerPath(container, 'rename'), { query: { name } });
    });
}

function addWait(parent: Command, context: Context): void {
  parent
    .command('wait')
    .description('Wait for containers to exit and print their exit codes')
    .argument('<container...>')
    .action((names: string[]) =>
      forEachName(context, names, async (name) => {
        const path = containerPath(name, 'wait');
        const { StatusCode, Error: failure } = await context.api.post<WaitAnswer>(path);
        if (failure?.Message) throw new ApiError(500, failure.Message);
        print(context, String(StatusCode));
      }),
    );
}
