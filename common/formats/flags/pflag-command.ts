import { Command, Option, type ParseOptionsResult } from 'commander';
import { booleanOf } from '../../base/boolean.ts';
import { type Grammar, tokenize } from './pflag.ts';

/** Every command has these, unless it uses the name for a flag of its own. */
const HELP = new Option('-h, --help');
/** A boolean that gets its value as text. Where the help shows this, `--sig-proxy false` works too. */
const BOOLEAN_VALUE = /[<[](bool|true\|false)[>\]]$/;

/** A hidden second name of a flag. */
export class AliasOption extends Option {
  readonly target: Option;

  constructor(name: string, target: Option) {
    super(target.required ? `${name} <value>` : name);
    this.target = target;
    this.negate = false;
    this.hideHelp();
  }
}

/** Commander's command, with the syntax of pflag in place of its own. */
export class PflagCommand extends Command {
  #isInterspersed = true;

  override passThroughOptions(passThrough = true): this {
    this.#isInterspersed = !passThrough;
    return this;
  }

  /** Commander passes `unknown` to the subcommand; without one, it shows help or reports the flag. */
  override parseOptions(argv: string[]): ParseOptionsResult {
    const operands: string[] = [];
    for (const token of tokenize(argv, this.#grammar())) {
      if (token.kind === 'unknown') {
        const help = argv.includes('--help') ? ['--help'] : [];
        return { operands: [], unknown: [token.name, ...help] };
      }
      if (token.kind === 'operands') for (const word of token.words) operands.push(word);
      else if (token.flag !== HELP) this.setFlag(token.flag, token.value);
      else if (this.#isOn(HELP, token.value)) return { operands: [], unknown: ['--help'] };
    }
    if (this.commands.length === 0 || operands[0] === 'help') return { operands, unknown: [] };
    return { operands: operands.slice(0, 1), unknown: operands.slice(1) };
  }

  /** The option that `-x` or `--name` sets. */
  protected findFlag(name: string): Option | undefined {
    const option = [...this.options, HELP].find(({ short, long }) => [short, long].includes(name));
    return option instanceof AliasOption ? option.target : option;
  }

  #grammar(): Grammar<Option> {
    return {
      find: (name) => this.findFlag(name),
      isSwitch,
      takesWord: ({ flags, hidden }, word) =>
        !hidden &&
        BOOLEAN_VALUE.test(flags) &&
        (booleanOf(word) !== undefined || this.#isStray(word)),
      isInterspersed: this.#isInterspersed && this.commands.length === 0,
    };
  }

  /** Neither a flag nor a possible operand, so it is best reported as a wrong value. */
  #isStray(word: string): boolean {
    if (word.startsWith('-')) return false;
    return this.registeredArguments.every(({ argChoices }) => argChoices?.includes(word) === false);
  }

  protected setFlag(option: Option, value: string | undefined): void {
    // Commander's typings omit that a command is an EventEmitter.
    const emit = (text?: string) =>
      (this as unknown as NodeJS.EventEmitter).emit(`option:${option.name()}`, text);
    if (BOOLEAN_VALUE.test(option.flags)) emit(value ?? 'true');
    else if (!isSwitch(option)) emit(value ?? this.#missingValue(option));
    else if (this.#isOn(option, value)) emit();
    else {
      // With the source `cli`, a flag that is off would still conflict with others.
      this.setOptionValueWithSource(option.attributeName(), option.negate, 'default');
    }
  }

  #isOn({ flags }: Option, value = 'true'): boolean {
    const message = `error: option '${flags}' argument '${value}' is invalid. Use true or false.`;
    return booleanOf(value) ?? this.error(message, { code: 'commander.invalidArgument' });
  }

  #missingValue({ flags }: Option): never {
    const code = 'commander.optionMissingArgument';
    return this.error(`error: option '${flags}' argument missing`, { code });
  }
}

export function isSwitch(option: Option): boolean {
  return !option.required || BOOLEAN_VALUE.test(option.flags);
}
