import { Command, Help, type Option } from 'commander';
import { PflagCommand } from '../../common/formats/flags/pflag-command.ts';
import { commandPath } from '../base/command-path.ts';
import { isUnsafeGuess } from './destructive.ts';
import { hintFor } from './help/mistakes.ts';
import { overview } from './help/overview.ts';

/** Docker treats an empty value of these flags, as in `--restart "$UNSET"`, as no value. */
const EMPTY_IS_UNSET =
  /^(cidfile|endpoint-mode|log-driver|pull|restart(-condition)?|(update|rollback)-(failure-action|order))$/;

/** Commander's typings omit this method. */
const { unknownCommand } = Command.prototype as unknown as { unknownCommand(): never };

class CliHelp extends Help {
  override formatHelp(command: Command, help: Help): string {
    return command.parent ? super.formatHelp(command, help) : overview(command, help);
  }

  /** Repeatable options default to an empty list, which commander would print as `default: []`. */
  override optionDescription(option: Option): string {
    const text = super.optionDescription(option);
    return text.replace('(default: [])', '(repeatable)').replace(' (default: "")', '');
  }
}

export class CliCommand extends PflagCommand {
  override createCommand(name?: string): CliCommand {
    return new CliCommand(name);
  }

  override createHelp(): Help {
    return Object.assign(new CliHelp(), this.configureHelp());
  }

  /** Commander suggests the most similar visible command. */
  protected unknownCommand(): never {
    const [word = ''] = this.args;
    const hint = hintFor(this.name(), word);
    if (hint) this.error(`error: unknown command '${word}'\n(${hint})`);
    const guesses = this.createHelp()
      .visibleCommands(this)
      .filter((command) => !isUnsafeGuess(command));
    return unknownCommand.call(this.configureHelp({ visibleCommands: () => guesses }));
  }

  protected override setFlag(option: Option, value: string | undefined): void {
    const isEmpty = value === '' && option.required;
    // For `prune` an empty filter stays an error, since it would select everything.
    if (isEmpty && option.name() === 'filter' && this.name() !== 'prune') return;
    if (isEmpty && EMPTY_IS_UNSET.test(option.name())) {
      this.setOptionValueWithSource(option.attributeName(), option.defaultValue, 'default');
    } else super.setFlag(option, value);
  }

  /** Refuses, with a hint, a list flag of `create` on `update`, and a global option after the command. */
  protected override findFlag(name: string): Option | undefined {
    const option = super.findFlag(name);
    if (option) return option;
    if (super.findFlag(`${name}-add`) && super.findFlag(`${name}-rm`))
      return this.#refuseFlag(name, `Did you mean ${name}-add or ${name}-rm?`);
    let root: Command = this;
    while (root.parent) root = root.parent;
    // Other short names, such as -l and -v, more likely mean a flag of another command.
    if (name !== '-H' && !root.options.some(({ long }) => long === name)) return undefined;
    return this.#refuseFlag(name, `It is a global option: put it directly after '${root.name()}'.`);
  }

  #refuseFlag(name: string, hint: string): never {
    return this.error(`error: unknown option '${name}'\n(${hint})`, {
      code: 'commander.unknownOption',
    });
  }
}

/** How a command is used, for the end of its error messages. */
export function usageOf(command: Command): string {
  const path = `swarmctl ${commandPath(command)}`.trim();
  return `\nUsage:  ${path} ${command.usage()}\n\nRun '${path} --help' for more information`;
}
