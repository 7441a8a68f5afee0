// Removes the temporary objects of this run, and of interrupted ones.

import { errorMessage } from '../../../../common/base/errors.ts';
import type { Session } from '../session.ts';
import { say } from '../session.ts';
import { NodeFiles } from '../source/files.ts';
import { removeHelperServices } from '../source/secrets.ts';
import { removeRehearsalCopies } from './volumes.ts';

export async function removeHelpers(session: Session): Promise<void> {
  const warn = (error: unknown) =>
    say(session, `WARNING: temporary helpers remain until the next run: ${errorMessage(error)}`);
  const apis = [session.cluster, ...[...session.engines.values()].map(({ api }) => api)];
  await Promise.all(apis.map((api) => new NodeFiles(api).removeHelpers().catch(warn)));
  if (!session.source.project) await removeHelperServices(session).catch(warn);
  await removeRehearsalCopies(session).catch(warn);
}

/** All that planning leaves at the source. The next run removes an image that remains. */
export async function removeHelperImages({ engines }: Session): Promise<void> {
  await Promise.allSettled(
    [...engines.values()].map(({ api }) => new NodeFiles(api).removeImage()),
  );
}
