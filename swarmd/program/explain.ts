import { errorMessage, isBug, isSwarmError } from '../../common/base/errors.ts';

/** Says on standard error why the program ends, and what to do. */
export function explain(error: unknown): void {
  process.stderr.write(`swarmd: ${isBug(error) ? error.stack : errorMessage(error)}\n`);
  if (isSwarmError(error) && error.hint) process.stderr.write(`hint: ${error.hint}\n`);
}
