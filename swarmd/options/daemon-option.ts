import { InvalidArgumentError, Option } from 'commander';
import { errorMessage } from '../../common/errors.ts';
import { CONFIG_FILE_LIMITS } from '../../common/limits/config-file.ts';
import { checkLimit } from '../../common/limits/limit.ts';

export interface DaemonOptionInit {
  readonly value?: string | number;
  /** It may be given several times, and is a list in the file. */
  readonly isList?: boolean;
  /** Throws an Error that says what is right; `all` are the values so far, this one too. */
  readonly check?: (value: string, all: readonly string[]) => void;
  /** A value in YAML, for whoever has yet to write one; without it, `value`. */
  readonly example?: string;
  /** A running daemon takes over another value. */
  readonly isLive?: boolean;
}

/**
 * One setting of the daemon: a flag of its command line, a key of its configuration file, and a
 * paragraph of the manual.
 */
export class DaemonOption extends Option {
  readonly isList: boolean;
  readonly isLive: boolean;
  readonly example: string;

  constructor(flags: string, description: string, init: DaemonOptionInit = {}) {
    super(flags, description);
    const { value, isList = false, isLive = false, check } = init;
    this.isList = isList;
    this.isLive = isLive;
    this.example = init.example ?? String(value ?? '');
    if (value !== undefined) this.default(value);
    this.argParser<unknown>((text, before) => {
      const all = isList && Array.isArray(before) ? [...before, text] : [text];
      try {
        checkLimit(CONFIG_FILE_LIMITS.optionValues, 'count', all.length);
        const length = all.reduce((sum, one) => sum + one.length, 0);
        checkLimit(CONFIG_FILE_LIMITS.optionLength, 'length', length);
        check?.(text, all);
      } catch (error) {
        throw new InvalidArgumentError(errorMessage(error));
      }
      if (isList) return all;
      return typeof value === 'number' ? Number(text) : text;
    });
  }

  /** The option's name, without dashes: its key in the file. */
  get key(): string {
    return this.name();
  }

  /** A value is a name and what belongs to it: in the file, a line of a map. */
  get isPair(): boolean {
    return /<\w+=\w+>/.test(this.flags);
  }
}
