/** `npm run build -- docs` writes the CLI and configuration reference from the programs' help texts. */
import { writeFile } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import type { Command } from 'commander';
import {
  CONFIG_FILE_RULES,
  type CommandHelp,
  ENVIRONMENT,
  leafCommands,
  optionsOf,
  SIGNALS,
  type Term,
} from '../../../packaging/help.ts';
import { programs } from '../../../packaging/programs.ts';
import { daemonOptions } from '../../../swarmd/options/options.ts';

const NOTICE = '<!-- Generated from the help texts by `npm run build -- docs`. -->';

export const CLI_PAGES: Readonly<Record<string, string>> = {
  'docs/reference/cli.md': cliPage(programs['swarmctl'] as Command),
  'docs/reference/configuration.md': configurationPage(programs['swarmd'] as Command),
};

if (process.argv[2] === '--write') {
  for (const [path, text] of Object.entries(CLI_PAGES)) await writeFile(path, text);
}

function cliPage(program: Command): string {
  const commands = leafCommands(program);
  return page(
    '# CLI: swarmctl',
    NOTICE,
    'The same text is in `swarmctl COMMAND --help` and `man swarmctl`.',
    '## Global options',
    termTable('Option', optionsOf(program)),
    '## Environment',
    termTable('Variable', ENVIRONMENT),
    '## Commands',
    ...commands.flatMap((command) => {
      const [first, ...shortcuts] = commands.filter((other) => isSameCommand(command, other));
      return command === first ? commandSection(command, shortcuts) : [];
    }),
  );
}

/** `run` is a shortcut for `container run`: the page describes it once. */
function isSameCommand(a: CommandHelp, b: CommandHelp): boolean {
  const content = ({ usage, description, parameters }: CommandHelp) => [
    usage,
    description,
    parameters,
  ];
  return isDeepStrictEqual(content(a), content(b));
}

function commandSection(command: CommandHelp, shortcuts: readonly CommandHelp[]): string[] {
  const { name, aliases, usage, description, parameters } = command;
  const others = [...aliases, ...shortcuts.flatMap((other) => [other.name, ...other.aliases])];
  const also = others.length > 0 ? ` Also: ${others.map(code).join(', ')}.` : '';
  return [
    `### ${name}`,
    code(`swarmctl ${name} ${usage}`),
    `${prose(description)}.${also}`,
    ...(parameters.length > 0 ? [termTable('Parameter', parameters)] : []),
  ];
}

function configurationPage(program: Command): string {
  const keys = daemonOptions.map(({ key, example, defaultValue, isLive, description }) => [
    code(key),
    prose(description),
    defaultValue === undefined ? `e.g. ${code(example)}` : code(String(defaultValue)),
    isLive ? 'reload' : 'restart',
  ]);
  const flags = new Set(daemonOptions.map((option) => option.flags));
  return page(
    '# Configuration: swarmd and swarmd.yaml',
    NOTICE,
    CONFIG_FILE_RULES,
    'Each key is also a flag: `log-level: debug` is `--log-level debug`. Repeat a flag for a list.\n' +
      'Apply changes with `systemctl reload swarmd` or `systemctl restart swarmd`.',
    table(['Key', 'Description', 'Default or example', 'Applied by'], keys),
    '## Command line only',
    termTable('Option or command', [
      ...optionsOf(program).filter(([name]) => !flags.has(name)),
      ...program.registeredArguments.map(
        (operand): Term => [operand.argChoices?.join(', ') ?? operand.name(), operand.description],
      ),
    ]),
    '## Signals',
    termTable('Signal', SIGNALS),
  );
}

function page(...blocks: string[]): string {
  return `${blocks.join('\n\n')}\n`;
}

function termTable(heading: string, terms: readonly Term[]): string {
  const rows = terms.map(([name, description]) => [code(name), prose(description)]);
  return table([heading, 'Description'], rows);
}

function table(headings: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  return [line(headings), `|${'---|'.repeat(headings.length)}`, ...rows.map(line)].join('\n');
}

function code(text: string): string {
  return `\`${text}\``;
}

/** Help texts are plain text: `<name>` is no HTML tag, and `*` no emphasis. */
function prose(text: string): string {
  return text.replace(/\s+/g, ' ').replace(/[<*\\]/g, '\\$&');
}
