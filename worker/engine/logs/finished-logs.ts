import { rm, stat, statfs } from 'node:fs/promises';
import { errorMessage } from '../../../common/base/errors.ts';
import { ignoreMissing } from '../../../common/base/system-errors.ts';
import type { Logger } from '../../../common/log/logger.ts';
import { type LogPaths, logFiles, markTruncated } from '../../runtime/io/log-rotation.ts';
import type { ContainerRecord } from '../record/record.ts';
import type { ContainerTable } from '../state/table.ts';
import type { ContainerLogs } from './container-logs.ts';
import { logSpaceOn } from './kept/retention.ts';

/** The end of a log explains a crash, and its newest file may be almost empty. */
const TAIL_BYTES = 64 * 1024;

export interface FinishedLogsComponents {
  readonly logger: Logger;
  readonly table: Pick<ContainerTable, 'all'>;
  readonly logs: Pick<ContainerLogs, 'filesOf' | 'hasBacklog'>;
}

interface RotatedFile {
  readonly log: LogPaths;
  readonly name: string;
  readonly size: number;
}

/**
 * Bounds the rotated log files of finished tasks. The task history keeps their containers, which
 * would multiply the size that a service's log options allow.
 */
export class FinishedLogs {
  readonly #parts: FinishedLogsComponents;
  readonly #dir: string;
  /** Containers without rotated files are not listed again. A restart replaces the record. */
  readonly #trimmed = new WeakSet<ContainerRecord>();

  constructor(components: FinishedLogsComponents, init: { readonly dir: string }) {
    this.#parts = components;
    this.#dir = init.dir;
  }

  /**
   * Deletes the oldest files beyond `maxBytes`, by default the logs' share of the free space.
   * Resolves with whether there were any, and never fails.
   */
  async trim(maxBytes?: number): Promise<boolean> {
    try {
      const files = await this.#rotatedFiles();
      const bytes = files.reduce((sum, { size }) => sum + size, 0);
      if (bytes === 0) return false;
      const limit = maxBytes ?? logSpaceOn(await statfs(this.#dir), bytes);
      let excess = bytes - limit;
      for (const { log, name, size } of files) {
        if (excess <= 0) break;
        await rm(name, { force: true });
        markTruncated(log);
        excess -= size;
      }
      return bytes > limit;
    } catch (error) {
      this.#parts.logger.warn(
        { err: errorMessage(error) },
        'failed to trim the logs of finished tasks',
      );
      return false;
    }
  }

  /** Oldest first. */
  async #rotatedFiles(): Promise<RotatedFile[]> {
    const { logs, table } = this.#parts;
    const finished = table
      .all()
      .map(({ record }) => record)
      .filter(
        ({ id, state, taskId }) => taskId && state.status === 'exited' && !logs.hasBacklog(id),
      )
      .sort((a, b) => a.state.finishedAt - b.state.finishedAt);
    const files: RotatedFile[] = [];
    for (const record of finished) {
      if (this.#trimmed.has(record)) continue;
      const log = logs.filesOf(record);
      const own = log ? await filesBeforeTail(log) : [];
      if (own.length === 0) this.#trimmed.add(record);
      files.push(...own);
    }
    return files;
  }
}

async function filesBeforeTail(log: LogPaths): Promise<RotatedFile[]> {
  const files: RotatedFile[] = [];
  let newerBytes = 0;
  for (const name of logFiles(log)) {
    // The container may be removed meanwhile.
    const size = (await stat(name).catch(ignoreMissing))?.size ?? 0;
    if (newerBytes >= TAIL_BYTES) files.unshift({ log, name, size });
    newerBytes += size;
  }
  return files;
}
