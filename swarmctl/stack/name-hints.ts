/** Catches the names that mean a service in Compose, and something else here. */
import { CliError } from '../cli-error.ts';
import type { Context } from '../context.ts';
import { escapeLine } from '../output/text-output.ts';
import { findProjectName, findProjectStack, namesProject, type ProjectFlags } from './project.ts';

/** For a failed lookup by a command that takes only full names. */
export async function suggestFullName(context: Context, word: string): Promise<void> {
  const stack = await findProjectStack(context, {}).catch(() => undefined);
  const member = stack?.Services.find(({ Key, Name }) => Key === word && Name !== word);
  if (member)
    context.err.write(
      `${escapeLine(`Did you mean service ${member.Name}? The short name ${word} works in "swarmctl stack" commands.`)}\n`,
    );
}

/** `stack up web` would start a second copy of the whole project, as a new stack. */
export async function checkNewStackName(
  context: Context,
  name: string,
  services: readonly string[],
  flags: ProjectFlags,
): Promise<void> {
  const isService = services.includes(name);
  if (!(isService || /\.ya?ml$/.test(name)) || namesProject(flags)) return;
  if (name === (await findProjectName(context, flags).catch(() => name))) return;
  const meant = isService ? `that service, use --service ${name}` : `that file, use -f ${name}`;
  const message = `"${name}" names a new stack for the whole project. To deploy ${meant}. To name the stack, use -p NAME.`;
  // Scripts for 0.2.0 keep working.
  if (context.input.isTTY) throw new CliError(message);
  context.err.write(`WARNING: ${message}\n`);
}
