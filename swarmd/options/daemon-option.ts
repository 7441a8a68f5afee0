import { existsSync } from 'node:fs';
import { InvalidArgumentError, Option } from 'commander';
import { booleanOf } from '../../common/base/boolean.ts';
import { errorMessage } from '../../common/base/errors.ts';
import { CONFIG_FILE_LIMITS } from '../../common/limits/config-file.ts';
import { checkLimit } from '../../common/limits/limit.ts';

export interface DaemonOptionInit {
  readonly value?: string | number;
  /** It may be given several times, and is a list in the file. */
  readonly isList?: boolean;
  /** Splits a value of a list that holds several, as in `a, b`. */
  readonly separator?: RegExp;
  /** Turns another spelling of a value into the one that `check` and the daemon expect. */
  readonly normalize?: (value: string) => string;
  /** Throws an Error that says what is right; `all` are the values so far, this one too. */
  readonly check?: (value: string, all: readonly string[]) => void;
  /** A value in YAML, for whoever has yet to write one; without it, `value`. */
  readonly example?: string;
  /** A running daemon takes over another value. */
  readonly isLive?: boolean;
}

/** Commas or whitespace, for lists whose values contain neither. */
export const LIST_SEPARATOR = /[\s,]+/;
const PATH = /<(path|file|socket|dir|directory)>/;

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
    const { value, isList = false, isLive = false, check, separator } = init;
    const normalize = init.normalize ?? normalizerOf(flags);
    // Commander would read --no-proxy as the negation of --proxy.
    this.negate = false;
    this.isList = isList;
    this.isLive = isLive;
    this.example = init.example ?? String(value ?? '');
    if (value !== undefined) this.default(value);
    this.argParser<unknown>((text, before) => {
      const parts = separator ? text.trim().split(separator).filter(Boolean) : [text];
      const values = (parts.length > 0 ? parts : [text]).map(normalize);
      const all = isList && Array.isArray(before) ? [...before, ...values] : values;
      try {
        checkLimit(CONFIG_FILE_LIMITS.optionValues, 'count', all.length);
        const length = all.reduce((sum, one) => sum + one.length, 0);
        checkLimit(CONFIG_FILE_LIMITS.optionLength, 'length', length);
        for (const one of values) {
          if (PATH.test(flags)) checkExpanded(one);
          check?.(one, all);
        }
      } catch (error) {
        throw new InvalidArgumentError(errorMessage(error));
      }
      if (isList) return all;
      return typeof value === 'number' ? Number(text) : values[0];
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

/** Booleans take every spelling, and choices such as `<nftables|ipvs>` any case. */
function normalizerOf(flags: string): (text: string) => string {
  if (flags.includes('<true|false>')) return (text) => String(booleanOf(text) ?? text);
  return flags.includes('|') ? (text) => text.trim().toLowerCase() : (text) => text;
}

/** A directory that really has such a name stays usable, since it may hold the node's state. */
function checkExpanded(path: string): void {
  if (!/^~|\$[{A-Za-z_]/.test(path) || existsSync(path)) return;
  throw new Error('"~" and variables are not expanded. Write the absolute path.');
}
