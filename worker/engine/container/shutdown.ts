import type { Clock } from '../../../common/async/clock.ts';
import { within } from '../../../common/async/deadline.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/log/logger.ts';
import type { ContainerRecord } from '../record/record.ts';
import type { ContainerEntry } from '../state/container.ts';
import type { ContainerTable } from '../state/table.ts';
import type { ExitHandler } from './exit-handler.ts';
import type { Lifecycle } from './lifecycle.ts';
import { longestStopMs } from './stop-settings.ts';

/** What a stop may take beyond its grace period. A start that hangs must not hold up the host. */
const SHUTDOWN_MARGIN_MS = 60_000;

export interface ShutdownComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly table: ContainerTable;
  readonly exits: ExitHandler;
  readonly lifecycle: Lifecycle;
}

/** Stops the selected containers in parallel, each by its own signal and timeout. Never rejects. */
export async function stopForShutdown(
  { clock, exits, lifecycle, logger, table }: ShutdownComponents,
  select: (record: ContainerRecord) => boolean,
): Promise<void> {
  exits.defersRestarts = true;
  const late = () => new Error('timed out');
  const stop = (entry: ContainerEntry) =>
    within(clock, { ms: longestStopMs(entry) + SHUTDOWN_MARGIN_MS, late }, async () => {
      await lifecycle.stopForShutdown(entry);
      // The exit of a --rm container has queued its removal.
      await entry.lock.run(async () => {});
    }).catch((error: unknown) => {
      logger.error({ id: entry.id, err: errorMessage(error) }, 'failed to stop container');
    });
  const selected = table.all().filter(({ record }) => select(record));
  await Promise.all(selected.map(stop));
}
