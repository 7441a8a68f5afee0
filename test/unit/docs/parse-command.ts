/** Passes a command line to the parser of `swarmctl` or `swarmd`, without running the command. */
import { type Command, CommanderError } from 'commander';
import { errorMessage } from '../../../common/base/errors.ts';
import { offlineContext } from '../../../packaging/programs.ts';
import { parseGlobalOptions } from '../../../swarmctl/cli/global-options.ts';
import { createProgram } from '../../../swarmctl/program.ts';
import { createDaemonCommand } from '../../../swarmd/options/options.ts';

/** A code block has complete commands. A mention in a sentence may omit operands and values. */
export type Form = 'complete' | 'mention';

const INCOMPLETE = ['commander.missingArgument', 'commander.help'];
const PLACEHOLDER = /\b[A-Z]+\b|…|\$/;

/** Returns the parser's error message, or undefined if it accepts `argv`. */
export async function parseError(argv: readonly string[], form: Form): Promise<string | undefined> {
  try {
    await parse(argv, form);
    return undefined;
  } catch (error) {
    if (!(error instanceof CommanderError)) return errorMessage(error);
    if (error.exitCode === 0) return undefined;
    if (form === 'complete') return error.message;
    // Commander reports this before an unknown option, which it would hide.
    if (error.code === 'commander.optionMissingArgument') {
      return parseError(argv.slice(0, -1), form);
    }
    return INCOMPLETE.includes(error.code) ? undefined : error.message;
  }
}

function commandTree(command: Command): Command[] {
  return [command, ...command.commands.flatMap(commandTree)];
}

async function parse([name, ...args]: readonly string[], form: Form): Promise<void> {
  if (name === 'swarmd') {
    const silent = { writeOut: () => {}, writeErr: () => {} };
    createDaemonCommand().exitOverride().configureOutput(silent).parse(args, { from: 'user' });
    return;
  }
  const { rest } = parseGlobalOptions(args, offlineContext);
  const program = await createProgram(offlineContext, rest);
  if (form === 'mention') allowPlaceholders(program);
  program.hook('preAction', () => {
    throw new CommanderError(0, 'parsed', 'the command must not run');
  });
  await program.parseAsync(rest, { from: 'user' });
}

function allowPlaceholders(program: Command): void {
  for (const option of commandTree(program).flatMap(({ options }) => options)) {
    option.makeOptionMandatory(false);
    const { parseArg } = option;
    if (!parseArg) continue;
    option.argParser((value, previous) =>
      PLACEHOLDER.test(value) ? previous : parseArg(value, previous),
    );
  }
}
