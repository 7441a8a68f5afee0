import { InvalidArgumentError } from 'commander';
import { errorMessage, isSwarmError } from '../../../common/base/errors.ts';
import { truncatedList } from '../../../common/base/text.ts';
import { CliError } from '../../base/cli-error.ts';
import { ComposeError } from '../../compose/compose-error.ts';
import type { LoadedProject, ModelPath } from '../../compose/project.ts';

const REFUSALS_SHOWN = 100;
const PLACES_SHOWN = 5;

interface Messages {
  /** By cause: the message at its first place, and all its places. */
  readonly warnings: Map<string, { readonly message: string; readonly places: Set<string> }>;
  readonly refusals: Set<string>;
}

/** A place in the model that collects warnings and refusals, so that one run reports them all. */
export class Report {
  readonly #locate: LoadedProject['locate'];
  readonly #path: ModelPath;
  readonly #messages: Messages;

  constructor(
    locate: LoadedProject['locate'],
    path: ModelPath = [],
    messages: Messages = { warnings: new Map(), refusals: new Set() },
  ) {
    this.#locate = locate;
    this.#path = path;
    this.#messages = messages;
  }

  at(...path: ModelPath): Report {
    return new Report(this.#locate, [...this.#path, ...path], this.#messages);
  }

  warn(text: string): void {
    const { warnings } = this.#messages;
    const cause = `${this.#path.findLast((step) => typeof step === 'string')} ${text}`;
    const warning = warnings.get(cause) ?? { message: this.#format(text), places: new Set() };
    warning.places.add(this.#place);
    warnings.set(cause, warning);
  }

  refuse(text: string): undefined {
    this.#messages.refusals.add(this.#format(text));
    return undefined;
  }

  /** Runs a parser, a check or a file access, and records its error as a refusal. */
  attempt<T>(action: () => T): T | undefined {
    try {
      return action();
    } catch (error) {
      if (isSwarmError(error)) {
        return this.refuse(error.hint ? `${error.message}. ${error.hint}` : error.message);
      }
      const isInputError = error instanceof CliError || error instanceof InvalidArgumentError;
      if (isInputError || (error as NodeJS.ErrnoException).syscall) {
        return this.refuse(errorMessage(error));
      }
      throw error;
    }
  }

  /** Refuses a value that is not one of `allowed`. */
  oneOf<T extends string>(value: unknown, allowed: readonly T[]): T | undefined {
    if (value === undefined || allowed.includes(value as T)) return value as T | undefined;
    return this.refuse(
      `expected ${allowed.join(', ').replace(/, (?=[^,]*$)/, ' or ')}, not ${JSON.stringify(value)}`,
    );
  }

  /** Returns the warnings, or throws one error with the refusals. */
  finish(): string[] {
    const { refusals } = this.#messages;
    if (refusals.size === 0) return this.#warnings();
    const lines = [...refusals].slice(0, REFUSALS_SHOWN);
    if (refusals.size > lines.length) lines.push(`… and ${refusals.size - lines.length} more`);
    if (refusals.size > 1) lines.unshift(`the project has ${refusals.size} problems:`);
    throw new CliError(lines.join('\n'));
  }

  asWarnings(): string[] {
    return [...this.#messages.refusals, ...this.#warnings()];
  }

  #warnings(): string[] {
    return Array.from(this.#messages.warnings.values(), ({ message, places: [, ...others] }) =>
      others.length > 0 ? `${message} (also ${truncatedList(others, PLACES_SHOWN)})` : message,
    );
  }

  get #place(): string {
    const steps = this.#path.map((step) => (typeof step === 'number' ? `[${step}]` : `.${step}`));
    return steps.join('').slice(1);
  }

  #format(text: string): string {
    return new ComposeError(this.#locate(this.#path), `${this.#place}: ${text}`).message;
  }
}
