/** The flags that `stack exec` and `stack run` share. */
import { type Command, Option } from 'commander';
import { requireTerminal } from '../container/session.ts';
import { aliasFlag } from '../options/docker-flags.ts';
import { collect } from '../options/parse.ts';
import type { Context } from '../output/context.ts';

export interface ProcessFlags {
  readonly detach?: boolean;
  readonly env: string[];
  readonly index?: number;
  readonly interactive?: boolean;
  readonly noTty?: boolean;
  readonly tty?: boolean;
  readonly user?: string;
  readonly workdir?: string;
}

export function addProcessOptions(command: Command): Command {
  const noTty = new Option('-T, --no-tty', 'allocate no pseudo-terminal');
  noTty.negate = false;
  command
    .passThroughOptions()
    .option('-d, --detach', 'run in the background')
    .option(
      '-e, --env <key=value>',
      'set an environment variable; KEY alone copies its value',
      collect,
      [],
    )
    .option('-i, --interactive', 'pass stdin to the command (the default)')
    .option('-t, --tty', 'allocate a pseudo-terminal (default: if stdin and stdout are terminals)')
    .addOption(noTty)
    .option('-u, --user <name|uid[:group|gid]>', 'user, and optionally group, to run as')
    .option('-w, --workdir <path>', 'working directory in the container');
  return aliasFlag(command, '--no-TTY', '--no-tty');
}

/** Redirected output gets no terminal, which would corrupt a dump with carriage returns. */
export function streamsOf(context: Context, flags: ProcessFlags): { tty: boolean; stdin: boolean } {
  const isAtTerminal = Boolean(context.input.isTTY) && context.isTerminal && !flags.detach;
  const streams = {
    tty: !flags.noTty && (flags.tty ?? isAtTerminal),
    stdin: !flags.detach && flags.interactive !== false,
  };
  requireTerminal(context, streams);
  return streams;
}

/** Allows `SERVICE -- COMMAND`. */
export function commandWords(words: readonly string[]): readonly string[] {
  return words[0] === '--' ? words.slice(1) : words;
}
