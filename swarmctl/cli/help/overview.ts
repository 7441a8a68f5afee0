/** The page of `swarmctl --help`: a normal day first, then the commands by job. */
import type { Command, Help, Option } from 'commander';

type Item = readonly [term: string, description: string];

const NORMAL_DAY: readonly Item[] = [
  ['stack deploy', 'Build what changed, and deploy it'],
  ['stack ps', 'List what runs where'],
  ['stack logs -f web', "Follow a service's logs"],
  ['why', 'Explain what is wrong'],
  ['stack rollback', 'Return to the previous revision'],
  ['dashboard', 'Open the dashboard'],
];
const FIRST_DAY: Item = ['cluster create USER@HOST...', 'Install and join machines over SSH'];

const JOBS: Readonly<Record<string, string>> = {
  'Run applications': 'stack service job secret config port-forward',
  'Find problems': 'why top dashboard alert webhook',
  'Serve traffic': 'route cert network',
  'Keep data': 'volume backup',
  'Manage machines': 'cluster node swarm context',
  'Control access': 'user whoami owner audit',
  'Work on one node': 'container image builder system',
};
/** Commands that are in no job are listed by name only. */
const SHORTCUTS = 'Shortcuts for swarm, container, image and system commands';
const COMMON_OPTIONS = ['--context', '--host', '--cluster'];
const TERM_WIDTH = 14;

export function overview(root: Command, help: Help): string {
  const commands = help.visibleCommands(root).filter((command) => command.name() !== 'help');
  const descriptions = new Map(commands.map((one) => [one.name(), one.description()]));
  const grouped = Object.values(JOBS).flatMap((names) => names.split(' '));
  const shortcuts = [...descriptions.keys()].filter((name) => !grouped.includes(name)).sort();
  const examples = (items: readonly Item[]) =>
    list(
      help,
      items.map(([words, text]) => [`swarmctl ${words}`, text]),
      `swarmctl ${FIRST_DAY[0]}`.length,
    );
  const job = (names: string) =>
    list(
      help,
      names.split(' ').map((name) => [name, descriptions.get(name) ?? '']),
      TERM_WIDTH,
    );
  const common = root.options.filter(({ long = '' }) => COMMON_OPTIONS.includes(long));
  return `${[
    `Usage: ${help.commandUsage(root)}`,
    `A normal day, in a directory with a Compose file:\n${examples(NORMAL_DAY)}`,
    `No cluster yet?\n${examples([FIRST_DAY])}`,
    ...Object.entries(JOBS).map(([title, names]) => `${title}:\n${job(names)}`),
    `${SHORTCUTS}:\n${help.boxWrap(shortcuts.join(', '), (help.helpWidth ?? 80) - 2).replace(/^/gm, '  ')}`,
    `Options, before the command:\n${optionList(help, common)}`,
    'More: "swarmctl COMMAND --help", and "swarmctl options" for all global options.',
  ].join('\n\n')}\n`;
}

export function optionList(help: Help, options: readonly Option[]): string {
  const items = options.map((one): Item => [help.optionTerm(one), help.optionDescription(one)]);
  return list(help, items, Math.max(...items.map(([term]) => term.length)));
}

function list(help: Help, items: readonly Item[], width: number): string {
  return items.map(([term, text]) => help.formatItem(term, width, text, help)).join('\n');
}
