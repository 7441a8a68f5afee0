/** `completion.ts bash|zsh|fish` prints what makes that shell complete the words of `swarmctl`. */
import type { Command } from 'commander';
import { programs } from './programs.ts';

/** How to list the names that an argument can be. */
const LISTS: Readonly<Record<string, string>> = {
  config: "config ls --format '{{.Name}}'",
  container: "ps --all --format '{{.Names}}'",
  copy: 'volume ls --cluster --quiet',
  image: "images --format '{{.Repository}}:{{.Tag}}'",
  network: "network ls --format '{{.Name}}'",
  node: "node ls --format '{{.Hostname}}'",
  secret: "secret ls --format '{{.Name}}'",
  service: "service ls --format '{{.Name}}'",
  volume: "volume ls --format '{{.Name}}'",
};

/**
 * For every shell, since all have `sh`. Names come from other machines: those that a shell would take for
 * more than a word are left out. A swarm without a leader must not hold up whoever types.
 */
const CHOICES = String.raw`
# _swarmctl_choices CURRENT WORD...: what the word that is being typed can be, after these words of the
# line; with a tab and an explanation behind each.
_swarmctl_choices() {
  local current="$1" place=swarmctl operand=1 valued='' word table
  shift
  for word in "$@"; do
    if [ -n "$valued" ]; then valued=''; continue; fi
    case $word in
      -*) if _swarmctl_table "$place" | grep -q -e "^$word="; then valued=1; fi ;;
      *) if [ -n "$(_swarmctl_table "$place $word")" ]; then place="$place $word"; else operand=$((operand + 1)); fi ;;
    esac
  done
  if [ -n "$valued" ]; then return; fi
  case $current in
    -*) _swarmctl_table "$place" | sed -n 's/^\(-[^=	]*\)=*/\1/p' ;;
    *)
      _swarmctl_table "$place" | grep '^[a-z]'
      _swarmctl_names "$(_swarmctl_table "$place" | sed -n 's/^@//p' | sed -n "$operand{p;q};\$p")"
      ;;
  esac
}

_swarmctl_names() {
  case $1 in
${Object.entries(LISTS)
  .map(([kind, list]) => `    ${kind}) timeout 3 swarmctl ${list} ;;`)
  .join('\n')}
  esac 2>/dev/null | grep -x '[[:alnum:]][[:alnum:]_.:/@-]*'
}
`;

const SHELLS: Readonly<Record<string, (script: string) => string>> = {
  bash: (script) => `${script}
_swarmctl() {
  local cur words cword choice
  _get_comp_words_by_ref -n =: cur words cword
  while IFS=$'\\t' read -r choice _; do
    if [[ $choice == "$cur"* ]]; then COMPREPLY+=("$choice"); fi
  done < <(_swarmctl_choices "$cur" "\${words[@]:1:cword-1}")
  __ltrim_colon_completions "$cur"
}
complete -o default -F _swarmctl swarmctl
`,
  zsh: (script) => `#compdef swarmctl
${script}
_swarmctl() {
  local -a choices
  choices=("\${(@f)$(_swarmctl_choices "$words[CURRENT]" "\${(@)words[2,CURRENT-1]}")}")
  if [[ -z $choices ]]; then _files; return; fi
  choices=("\${(@)choices//:/\\\\:}")
  choices=("\${(@)choices/$'\\t'/:}")
  _describe swarmctl choices
}
_swarmctl "$@"
`,
  fish: (script) => `
function __swarmctl
    set -l words (commandline -opc)
    set -l choices (sh -c ${fishQuoted(`${script}\n_swarmctl_choices "$@"`)} sh (commandline -ct) $words[2..])
    if set -q choices[1]
        printf '%s\\n' $choices
    else
        __fish_complete_path (commandline -ct)
    end
end
complete -c swarmctl -f -a '(__swarmctl)'
`,
};

process.stdout.write(completion(process.argv[2] ?? ''));

function completion(shell: string): string {
  const write = SHELLS[shell];
  if (!write) throw new Error(`name one of ${Object.keys(SHELLS).join(', ')}, not "${shell}"`);
  const places = placesOf(programs['swarmctl'] as Command, 'swarmctl');
  return write(`# Made by packaging/completion.ts
# _swarmctl_table PLACE: what may follow these words. Commands and flags have an explanation behind a tab,
# flags with a value a =, and @ stands before the kind of each argument.
_swarmctl_table() {
  case $1 in
${places.join('\n')}
  esac
}
${CHOICES}`);
}

/** A branch of the table for `command`, and for all that is below it. */
function placesOf(command: Command, place: string): string[] {
  const help = command.createHelp();
  const commands = help.visibleCommands(command);
  const lines = [
    ...commands.flatMap((sub) => namesOf(sub).map((name) => `${name}\t${sub.description()}`)),
    ...help
      .visibleOptions(command)
      .flatMap(({ long, short, required, description }) =>
        [long, short]
          .filter((flag) => flag !== undefined)
          .map((flag) => `${flag}${required ? '=' : ''}\t${description}`),
      ),
    ...command.registeredArguments.map((argument) => `@${argument.name().split('|')[0]}`),
  ];
  const branch = `    ${quoted(place)}) printf '%s\\n' ${quoted(lines.join('\n'))} ;;`;
  const below = commands.flatMap((sub) =>
    namesOf(sub).flatMap((name) => placesOf(sub, `${place} ${name}`)),
  );
  return [branch, ...below];
}

function namesOf(command: Command): string[] {
  return [command.name(), ...command.aliases()];
}

/** One word of `sh`, whatever is in it. */
function quoted(text: string): string {
  return `'${text.replaceAll("'", String.raw`'\''`)}'`;
}

function fishQuoted(text: string): string {
  return `'${text.replaceAll('\\', '\\\\').replaceAll("'", String.raw`\'`)}'`;
}
