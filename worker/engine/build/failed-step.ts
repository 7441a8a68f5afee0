import { SwarmError } from '../../../common/base/errors.ts';

/** A step of a build whose program ended with another exit code than 0: clients end with it too. */
export class FailedStep extends SwarmError {
  readonly exitCode: number;

  constructor(message: string, exitCode: number) {
    super('SWM_INVALID_ARGUMENT', message);
    this.exitCode = exitCode;
  }
}
