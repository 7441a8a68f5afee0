import { SwarmError } from '../../../common/base/errors.ts';
import { FREE_OWN_SPACE, FREE_REVISION_IMAGES } from '../../../common/remedies/disk-space.ts';

/** A step of a build whose program ended with another exit code than 0: clients end with it too. */
export class FailedStep extends SwarmError {
  readonly exitCode: number;

  constructor(message: string, exitCode: number, diskFull?: Error) {
    super(
      diskFull ? 'SWM_RESOURCE_EXHAUSTED' : 'SWM_INVALID_ARGUMENT',
      message,
      diskFull && {
        cause: diskFull,
        hint: `The step ran out of disk space. ${FREE_OWN_SPACE} ${FREE_REVISION_IMAGES}`,
      },
    );
    this.exitCode = exitCode;
  }
}
