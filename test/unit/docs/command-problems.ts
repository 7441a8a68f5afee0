/** Finds the commands in a page, and returns those that would not work. */
import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import type { Command } from 'commander';
import { programs } from '../../../packaging/programs.ts';
import type { Page } from './pages.ts';
import { type Form, parseError } from './parse-command.ts';
import { quotedCommands, shellCommands } from './shell-commands.ts';

export const NPM_SCRIPTS: Readonly<Record<string, string>> = JSON.parse(
  readFileSync('package.json', 'utf8'),
).scripts;

const LAB_SCRIPT = readFileSync('cluster.sh', 'utf8');
const CHECK_SCRIPT = readFileSync('test/check.sh', 'utf8');
const CHECKED = ['swarmctl', 'swarmd', 'npm', 'cluster.sh'];
/** For these, `swarmd` is the name of a unit. */
const SYSTEMD_TOOLS = ['systemctl', 'journalctl'];
/** These take a whole command line as one argument. */
const SHELLS = ['ssh', 'sh', 'bash'];
const SUBCOMMANDS = (programs['swarmctl'] as Command).commands.map((command) => command.name());
/** Events, a volume state, template functions and Node.js: they only start like a command. */
const NOT_A_COMMAND = /^(image gc$|service prepare$|node removed$|(secret|config) "|node --)/;

export async function commandProblems({ blocks, spans }: Page): Promise<string[]> {
  const problems: string[] = [];
  const check = async (line: string, form: Form): Promise<void> => {
    for (const problem of await lineProblems(line, form)) problems.push(`${line}: ${problem}`);
  };
  for (const { language, lines } of blocks) {
    if (language === 'mermaid') continue;
    for (const line of lines) {
      await check(language === 'sh' ? line : line.replace(/^[\w-]*[#$] /, ''), 'complete');
      for (const command of quotedCommands(line)) await check(command, 'mention');
    }
  }
  for (const span of spans) {
    if (!NOT_A_COMMAND.test(span)) await check(spanAsCommand(span), 'mention');
  }
  return problems;
}

export async function lineProblems(line: string, form: Form): Promise<string[]> {
  const problems: string[] = [];
  for (const words of shellCommands(line)) {
    const problem = await problemOf(words, form);
    if (problem) problems.push(problem);
    const last = words.at(-1) ?? '';
    if (last.includes(' ') && words.some((word) => SHELLS.includes(word))) {
      problems.push(...(await lineProblems(last, form)));
    }
  }
  return problems;
}

/** Drops the `[options] <name>` of a synopsis, and adds the program name where prose omits it. */
function spanAsCommand(span: string): string {
  const line = span.replace(/ (\[[^\]]*\]|<[^>]*>)(?= |$)/g, '');
  const [first = ''] = line.split(' ');
  return SUBCOMMANDS.includes(first) ? `swarmctl ${line}` : line;
}

/** Skips any prefix, such as `sudo`, `ssh HOST` or variables. */
async function problemOf(words: readonly string[], form: Form): Promise<string | undefined> {
  const names = words.map((word) => (/^\.?\//.test(word) ? basename(word) : word));
  const start = names.findIndex((name) => [...CHECKED, ...SYSTEMD_TOOLS].includes(name));
  const name = names[start];
  const args = words.slice(start + 1);
  const [verb, subject = ''] = args;
  switch (name) {
    case 'swarmctl':
    case 'swarmd':
      return parseError([name, ...args], form);
    case 'npm':
      return verb === 'run' ? scriptProblem(subject, args[3]) : undefined;
    case 'cluster.sh':
      return verb && !LAB_SCRIPT.includes(`\n  ${verb})`)
        ? `no verb ${verb}`
        : problemOf(args, form);
    default:
      return undefined;
  }
}

function scriptProblem(script: string, check = 'NAME'): string | undefined {
  if (!NPM_SCRIPTS[script]) return `no script ${script}`;
  const isKnown = script !== 'check' || check === 'NAME' || CHECK_SCRIPT.includes(`\n  ${check})`);
  return isKnown ? undefined : `no check ${check}`;
}
