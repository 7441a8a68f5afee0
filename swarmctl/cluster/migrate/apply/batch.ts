// The order of a cutover. Services are created last, so a service at the target implies a final copy.

import { errorMessage } from '../../../../common/base/errors.ts';
import { CliError } from '../../../base/cli-error.ts';
import { type Batch, namesOf, type Writer } from '../plan/batch.ts';
import { isWriting } from '../plan/data-uses.ts';
import { listed } from '../plan/scope.ts';
import type { Session } from '../session.ts';
import { commandFor, say } from '../session.ts';
import {
  activeWriters,
  requireUnchanged,
  restartWriters,
  waitUntilStopped,
} from '../source/writers.ts';
import { resumeServices } from './lifecycle.ts';
import { createObjects } from './objects.ts';
import { markPending, restoreRecords, storeRecords } from './records.ts';
import { requireServing } from './serving.ts';
import { prepareData, removeStaleCopies, requireServed } from './volumes.ts';

/** Keeps in `stopped` the writers that are, or may be, stopped at the source, also when it throws. */
export async function applyBatch(
  session: Session,
  batch: Batch,
  stopped: Set<Writer>,
): Promise<void> {
  await createObjects(session, batch);
  const start = batch.services.length > 0 && (await session.deployer.prepare(session, batch));
  const copy = await prepareData(session, batch);
  if (batch.isRehearsal) return copy();
  if (batch.services.length + batch.copies.length > 0)
    await finalCopy(session, batch, stopped, copy);
  if (!session.flags.start) return;
  // The target may accept writes from here on, so only a user can decide to go back.
  await storeRecords(session, batch, false);
  await resumeServices(session, batch.present);
  if (start) await start().finally(() => storeRecords(session, batch, true));
  await requireServing(session, batch.present);
  await requireServed(session, batch);
}

async function finalCopy(
  session: Session,
  batch: Batch,
  stopped: Set<Writer>,
  copy: () => Promise<void>,
): Promise<void> {
  const { control } = session;
  const workloads = batch.writers.map(({ workload }) => workload);
  for (const workload of workloads) await requireUnchanged(session, workload);
  if (workloads.length > 0)
    await markPending(session, batch.records, commandFor(session, workloads, '--stop-source'));
  const live = batch.writers.filter(({ workload }) => workload.state === 'live');
  if (live.length > 0)
    say(
      session,
      `Stopping ${namesOf(live)} at the source. If this is interrupted, repeat the command, or go back:`,
      `  ${commandFor(session, workloads, '--back')}`,
    );
  let isSourceWriting = false;
  try {
    for (const writer of live) stopped.add(writer);
    await control.stop(session, batch.writers);
    await waitUntilStopped(session, batch);
    await copy();
    for (const { workload } of live) {
      const writes = batch.uses.some((use) => use.workload === workload && isWriting(use));
      if (writes && (await control.wasKilled(session, workload)))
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
    const restartable = live.filter(({ wayBack }) => !wayBack.caveat);
    if ((await restart(session, restartable, stopped)) || isSourceWriting) {
      await removeStaleCopies(session, batch);
      // A record that stays pending only keeps deploys away, and names its remedy.
      await restoreRecords(session, batch.records).catch(() => {});
    }
    throw error;
  }
}

/** Returns whether any writer runs again. */
async function restart(
  session: Session,
  writers: readonly Writer[],
  stopped: Set<Writer>,
): Promise<boolean> {
  if (writers.length === 0) return false;
  try {
    await restartWriters(session, writers);
  } catch (error) {
    say(session, `Cannot restart ${namesOf(writers)} at the source: ${errorMessage(error)}`);
    return false;
  }
  for (const writer of writers) stopped.delete(writer);
  say(session, `Restarted ${namesOf(writers)} at the source`);
  return true;
}
