import { Command, Help, type Option } from 'commander';
import { booleanOf } from '../common/boolean.ts';

class CliHelp extends Help {
  /** Repeatable options default to an empty list, which commander would print as `default: []`. */
  override optionDescription(option: Option): string {
    const text = super.optionDescription(option);
    return text.replace('(default: [])', '(repeatable)').replace(' (default: "")', '');
  }
}

/** Commander's command, with Docker's `--flag=true` and `--flag=false` for boolean options. */
export class CliCommand extends Command {
  #endsAtOperand = false;

  override createCommand(name?: string): CliCommand {
    return new CliCommand(name);
  }

  override createHelp(): Help {
    return Object.assign(new CliHelp(), this.configureHelp());
  }

  override passThroughOptions(passThrough = true): this {
    this.#endsAtOperand = passThrough;
    return super.passThroughOptions(passThrough);
  }

  override parseOptions(argv: string[]): ReturnType<Command['parseOptions']> {
    const plain: string[] = [];
    const switchedOff = new Set<Option>();
    let i = 0;
    for (; i < argv.length && !this.#endsOptions(argv[i] as string); i += 1) {
      const arg = argv[i] as string;
      const [, flag = arg, word] = /^(-[^=]+)=(.*)$/s.exec(arg) ?? [];
      const option = find(this.options, flag);
      if (!option || option.required || option.optional) {
        plain.push(arg, ...(takesNext(this.options, arg) ? argv.slice(++i, i + 1) : []));
      } else if (word === undefined || this.#booleanOf(option, word)) {
        switchedOff.delete(option);
        plain.push(flag);
      } else switchedOff.add(option);
    }
    const parsed = super.parseOptions([...plain, ...argv.slice(i)]);
    for (const option of switchedOff) {
      this.setOptionValueWithSource(option.attributeName(), option.negate, 'cli');
    }
    return parsed;
  }

  /** What follows belongs to a sub-command, or to a container's command. */
  #endsOptions(arg: string): boolean {
    const isOperand = !arg.startsWith('-') || arg === '-';
    return arg === '--' || (isOperand && (this.#endsAtOperand || this.commands.length > 0));
  }

  #booleanOf({ flags }: Option, word: string): boolean {
    const message = `error: option '${flags}' argument '${word}' is invalid. Use true or false.`;
    return booleanOf(word) ?? this.error(message, { code: 'commander.invalidArgument' });
  }
}

/** `--name x`, `-n x`, and the last of a group of short options: `-itn x`. */
function takesNext(options: readonly Option[], arg: string): boolean {
  if (arg.startsWith('--')) return find(options, arg)?.required ?? false;
  for (let i = 1; i < arg.length; i += 1) {
    const option = find(options, `-${arg[i]}`);
    if (option?.required) return i === arg.length - 1;
  }
  return false;
}

function find(options: readonly Option[], flag: string): Option | undefined {
  return options.find(({ short, long }) => short === flag || long === flag);
}

/** How a command is used, for the end of its error messages. */
export function usageOf(command: Command): string {
  const names: string[] = [];
  for (let at: Command | null = command; at; at = at.parent) names.unshift(at.name());
  const path = names.join(' ');
  return `\nUsage:  ${path} ${command.usage()}\n\nRun '${path} --help' for more information`;
}
