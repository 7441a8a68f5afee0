import { explain } from './explain.ts';
import { readOptions } from './options/read-options.ts';

/** `swarmd validate`: checks the options and the configuration file, and returns the exit code. */
export function runValidate(argv: readonly string[]): number {
  try {
    readOptions(argv);
    return 0;
  } catch (error) {
    explain(error);
    return 1;
  }
}
