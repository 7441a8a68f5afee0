import { createInterface } from 'node:readline/promises';
import { Writable } from 'node:stream';
import { CliError } from '../base/cli-error.ts';
import type { Context } from '../output/context.ts';
import { escapeLine } from '../output/text-output.ts';

/** Reads one line from the terminal or a pipe. */
export function prompt(context: Context, question: string): Promise<string> {
  return readAnswer(context, question.split('\n').map(escapeLine).join('\n'), context.out.raw);
}

/** Like `prompt`, without echo. */
export async function promptSecret(
  context: Pick<Context, 'input' | 'out'>,
  question: string,
): Promise<string> {
  const silent = new Writable({ write: (_chunk, _encoding, done) => done() });
  // Echo is off before the question appears.
  const pending = readAnswer(context, '', silent);
  context.out.write(question);
  const answer = await pending;
  context.out.write('\n');
  return answer;
}

/** Any answer but y, yes or `alsoYes` is no. */
export async function askYesNo(
  context: Context,
  question: string,
  alsoYes?: string,
): Promise<boolean> {
  const answer = (await prompt(context, `${question} [y/N] `)).trim();
  return /^y(es)?$/i.test(answer) || answer === alsoYes;
}

/** Throws unless the command has `--yes`, or the answer is y or yes. */
export async function confirm(
  context: Context,
  flags: { readonly yes?: boolean },
  question = 'Are you sure you want to continue?',
): Promise<void> {
  if (flags.yes) return;
  const isYes = await askYesNo(context, question).catch(() => {
    throw new CliError('no input received: use --yes to confirm');
  });
  if (!isYes) throw new CliError('Nothing was changed.');
}

async function readAnswer(
  context: Pick<Context, 'input'>,
  question: string,
  output: NodeJS.WritableStream,
): Promise<string> {
  const terminal = Boolean(context.input.isTTY);
  const lines = createInterface({ input: context.input, output, terminal });
  const closed = new Promise<never>((_resolve, reject) => {
    lines.once('close', () => reject(new CliError('no input received')));
  });
  try {
    return await Promise.race([lines.question(question), closed]);
  } finally {
    lines.close();
  }
}
