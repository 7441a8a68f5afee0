import { isSwarmError } from '../../common/base/errors.ts';

/** An error for the user, printed without a stack trace. */
export class CliError extends Error {
  readonly exitCode: number;

  constructor(message: string, exitCode = 1) {
    super(message);
    this.exitCode = exitCode;
  }
}

/** A host could not be reached, or the connection to it broke. */
export class ConnectionError extends CliError {
  /** The cause in a few words. */
  readonly reason: string;
  /** The daemon cannot have received the request. */
  readonly isUnsent: boolean;

  constructor(message: string, reason: string, isUnsent: boolean) {
    super(message);
    this.reason = reason;
    this.isUnsent = isUnsent;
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
