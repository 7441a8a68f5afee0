// The order of a cutover. Services are created last, so a service at the target implies a final copy.
import { errorMessage } from '../../../../common/base/errors.ts';
import { CliError } from '../../../base/cli-error.ts';
import type { Batch, Writer } from '../plan/batch.ts';
import { wayBackLines } from '../plan/lines.ts';
import { listed } from '../plan/scope.ts';
import type { ServicePlan } from '../plan/services.ts';
import { type Session, say } from '../session.ts';
import {
  activeWriters,
  requireUnchanged,
  restartWriter,
  stopWriter,
  waitUntilStopped,
  wasKilled,
} from '../source/writers.ts';
import { provideImage } from './images.ts';
import { createObjects } from './objects.ts';
import { startServices, validateServices } from './services.ts';
import { requireServing } from './serving.ts';
import { prepareData, rehearsalOf, removeStaleCopies, requireServed } from './volumes.ts';

/** Keeps in `stopped` the writers that are, or may be, stopped at the source, also when it throws. */
export async function applyBatch(
  session: Session,
  batch: Batch,
  stopped: Set<Writer>,
): Promise<void> {
  await createObjects(session, batch);
  const services: ServicePlan[] = [];
  for (const service of batch.services) services.push(await provideImage(session, service));
  const copy = await prepareData(session, batch.isRehearsal ? rehearsalOf(batch) : batch);
  await validateServices(session, services);
  if (batch.isRehearsal) return copy();
  if (services.length + batch.copies.length > 0) await finalCopy(session, batch, stopped, copy);
  if (!session.flags.start) return;
  // The target may accept writes from here on, so only a user can decide to go back.
  await startServices(session, services);
  await requireServing(session, batch.present);
  await requireServed(session, batch);
}

async function finalCopy(
  session: Session,
  batch: Batch,
  stopped: Set<Writer>,
  copy: () => Promise<void>,
): Promise<void> {
  for (const { workload } of batch.writers) await requireUnchanged(session, workload);
  const live = batch.writers.filter(({ workload }) => workload.state === 'live');
  if (live.length > 0) {
    const names = listed(live.map(({ workload }) => workload.name));
    say(
      session,
      `Stopping ${names} at the source. If this is interrupted, repeat the command, or run there:`,
      ...wayBackLines(live),
    );
  }
  let isSourceWriting = false;
  try {
    for (const writer of live) {
      stopped.add(writer);
      await stopWriter(session, writer);
    }
    await waitUntilStopped(session, batch);
    await copy();
    for (const { workload } of live) {
      if (await wasKilled(session, workload))
        say(
          session,
          `WARNING: ${workload.name} did not shut down by itself and was killed, so its data is as after a crash`,
        );
    }
    const active = await activeWriters(session, batch);
    isSourceWriting = active.length > 0;
    if (isSourceWriting)
      throw new CliError(`${listed(active)} started at the source during the copy`);
  } catch (error) {
    for (const writer of live.filter((one) => stopped.has(one) && !one.wayBack.caveat)) {
      const { name } = writer.workload;
      try {
        await restartWriter(session, writer);
        stopped.delete(writer);
        isSourceWriting = true;
        say(session, `Restarted ${name} at the source`);
      } catch (cause) {
        say(session, `Cannot restart ${name} at the source: ${errorMessage(cause)}`);
      }
    }
    if (isSourceWriting) await removeStaleCopies(session, batch);
    throw error;
  }
}
