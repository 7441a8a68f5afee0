import { isSwarmError } from '../common/errors.ts';

/** An error for the user, printed without a stack trace. */
export class CliError extends Error {
  readonly exitCode: number;

  constructor(message: string, exitCode = 1) {
    super(message);
    this.exitCode = exitCode;
  }
}

/** Runs a parser that the daemon shares, and reports its refusal with the remedy. */
export function withHint<T>(parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    if (!isSwarmError(error) || !error.hint) throw error;
    throw new CliError(`${error.message}\n${error.hint}`);
  }
}
