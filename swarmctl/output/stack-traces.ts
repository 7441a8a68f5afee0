import { errorObservers, isSwarmError } from '../../common/base/errors.ts';
import { CliError } from '../base/cli-error.ts';
import { ApiError } from '../client/client.ts';
import type { TextOutput } from './text-output.ts';

/** Prints the stack of each unexpected error that a message quotes, until the result is called. */
export function printStackTraces(err: TextOutput): () => void {
  const printed = new WeakSet<Error>();
  const print = (error: unknown) => {
    if (!(error instanceof Error) || isExpected(error) || printed.has(error)) return;
    printed.add(error);
    err.write(`DEBUG: ${error.stack}\n`);
  };
  errorObservers.add(print);
  return () => errorObservers.delete(print);
}

function isExpected(error: Error): boolean {
  return error instanceof CliError || error instanceof ApiError || isSwarmError(error);
}
