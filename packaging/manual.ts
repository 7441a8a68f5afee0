/** `manual.ts swarmctl|swarmd|swarmd.yaml` prints that page of the manual, from the texts of `--help`. */
import type { Command } from 'commander';
import { VERSION } from '../common/base/version.ts';
import { DEFAULT_FILE, daemonOptions } from '../swarmd/options/options.ts';
import {
  CONFIG_FILE_RULES,
  ENVIRONMENT,
  leafCommands,
  optionsOf,
  SIGNALS,
  type Term,
} from './help.ts';
import { programs } from './programs.ts';

const PAGES: Readonly<Record<string, () => string[]>> = {
  swarmctl: () => [
    ...heading('swarmctl', 1, 'manage a swarm'),
    ...synopsis('swarmctl'),
    ...options(programs['swarmctl'] as Command),
    '.SH COMMANDS',
    ...commands(programs['swarmctl'] as Command),
    '.SH ENVIRONMENT',
    ...terms(ENVIRONMENT),
    ...seeAlso('swarmd(8)', 'docker(1)'),
  ],
  swarmd: () => [
    ...heading('swarmd', 8, 'swarm node daemon'),
    ...synopsis('swarmd'),
    ...options(programs['swarmd'] as Command),
    '.SH SIGNALS',
    ...terms(SIGNALS),
    '.SH FILES',
    ...term(DEFAULT_FILE, 'Configuration file.'),
    ...term('/run/swarm/swarmd.sock', 'API socket, for root and the group swarm.'),
    ...term('/var/lib/swarm', 'State directory.'),
    ...seeAlso('swarmctl(1)', 'swarmd.yaml(5)'),
  ],
  'swarmd.yaml': () => [
    ...heading('swarmd.yaml', 5, 'configuration of swarmd'),
    '.SH DESCRIPTION',
    text(CONFIG_FILE_RULES),
    '.SH OPTIONS',
    ...daemonOptions.flatMap(({ key, description, example, isLive }) => [
      ...term(`${key}: ${example}`, description),
      ...(isLive ? ['.br', text('Applied by systemctl reload swarmd.')] : []),
    ]),
    ...seeAlso('swarmd(8)'),
  ],
};

const page = PAGES[process.argv[2] ?? ''];
if (!page) throw new Error(`name one of ${Object.keys(PAGES).join(', ')}`);
process.stdout.write(`${page().join('\n')}\n`);

function heading(name: string, section: number, what: string): string[] {
  const title = `.TH ${name.toUpperCase()} ${section} "" "swarm-ts ${VERSION}"`;
  return [title, '.SH NAME', `${text(name)} \\- ${text(what)}`];
}

function synopsis(name: string): string[] {
  const program = programs[name] as Command;
  return [
    '.SH SYNOPSIS',
    `.B ${text(name)}`,
    text(program.usage()),
    '.SH DESCRIPTION',
    text(program.description()),
  ];
}

function options(program: Command): string[] {
  return ['.SH OPTIONS', ...terms(optionsOf(program))];
}

function commands(program: Command): string[] {
  return leafCommands(program).flatMap(({ name, usage, description, parameters }) => [
    `.SS ${text(`${name} ${usage}`)}`,
    `${text(description)}.`,
    ...terms(parameters),
  ]);
}

function terms(list: readonly Term[]): string[] {
  return list.flatMap(([name, what]) => term(name, what));
}

function term(name: string, what: string): string[] {
  return ['.TP', `.B ${text(name)}`, text(what)];
}

function seeAlso(...pages: string[]): string[] {
  return ['.SH SEE ALSO', text(pages.join(', '))];
}

/** Escapes what roff interprets: backslashes, dashes, quotes, and a dot that starts a line. */
function text(plain: string): string {
  return plain
    .replaceAll('\\', '\\e')
    .replaceAll('-', '\\-')
    .replaceAll('"', '\\(dq')
    .replace(/^(?=[.'])/, '\\&');
}
