/** Splits a line of the manual into commands and words, as a shell would. Nothing is expanded. */

const SUBSTITUTION = /\$\(([^()]*)\)/g;
const WORD = String.raw`(?:'[^']*'|"(?:\\.|[^"\\])*"|\\.|[^\s|&;<>()])+`;
const TOKEN = new RegExp(String.raw`#.*|\d?[<>]+&?\s*${WORD}|([|&;()])|(${WORD})`, 'g');
const QUOTED = /'([^']*)'|"((?:\\.|[^"\\])*)"|\\(.)/g;

/** Includes the commands in `$(…)`. Comments and redirections are dropped. */
export function shellCommands(line: string): string[][] {
  const commands: string[][] = [[]];
  for (const [, operator, word] of line.replace(SUBSTITUTION, 'OUTPUT').matchAll(TOKEN)) {
    if (operator) commands.push([]);
    else if (word) commands.at(-1)?.push(word.replace(QUOTED, '$1$2$3'));
  }
  for (const [, inner = ''] of line.matchAll(SUBSTITUTION)) commands.push(...shellCommands(inner));
  return commands.filter((words) => words.length > 0);
}

/** As a hint or a comment quotes them. */
export function quotedCommands(text: string): string[] {
  const quoted = /["`]((?:swarmctl|swarmd) [^"`\\\n]*)["`\\]/g;
  return Array.from(text.matchAll(quoted), ([, command = '']) => command);
}
