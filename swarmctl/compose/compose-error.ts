import { abbreviate } from '../../common/base/abbreviate.ts';
import { CliError } from '../base/cli-error.ts';

const MESSAGE_LENGTH_MAX = 1_000;

/** A problem with a Compose project. `location` is `file:line:column`, or only the file. */
export class ComposeError extends CliError {
  readonly location: string | undefined;

  constructor(location: string | undefined, problem: string) {
    const message = abbreviate(problem, MESSAGE_LENGTH_MAX);
    super(location ? `${location}: ${message}` : message);
    this.location = location;
  }
}

/** The model has no `version`, so the loader gives this warning in the converter's place. */
export const VERSION_IGNORED = 'ignored: every file is read by the current specification';
