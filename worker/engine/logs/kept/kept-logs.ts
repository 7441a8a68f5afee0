import { readdir, rm, statfs } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Clock } from '../../../../common/async/clock.ts';
import { Mutex } from '../../../../common/async/semaphore.ts';
import { errorMessage, isSwarmError } from '../../../../common/base/errors.ts';
import { errorCode } from '../../../../common/base/system-errors.ts';
import type { Logger } from '../../../../common/log/logger.ts';
import type { LogPaths } from '../../../runtime/io/log-rotation.ts';
import {
  EXPIRIES_FORMAT,
  KEPT_LOG_FORMAT,
  linkLog,
  pathsIn,
  readStored,
  writeStored,
} from './files.ts';
import {
  bytesOf,
  DEFAULT_RETENTION,
  type Eviction,
  evictions,
  retentionOn,
  withEvictions,
} from './retention.ts';
import type { KeptLog, LogExpiry, LogRetention, TaskLogFacts } from './types.ts';

const FACTS_FILE = 'task.json';
const EXPIRIES_FILE = 'expired.json';

export interface KeptLogsComponents {
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * The logs of removed tasks. A directory counts once it has its `task.json`, which is written last
 * and deleted first; the next start deletes any other. No method fails: a removal must go on.
 */
export class KeptLogs {
  retention: LogRetention;
  readonly #parts: KeptLogsComponents;
  readonly #dir: string;
  readonly #logs = new Map<string, KeptLog>();
  readonly #lock = new Mutex();
  #expiries: LogExpiry[] = [];
  #loaded: Promise<void> | undefined;

  constructor(
    components: KeptLogsComponents,
    init: { dir: string; retention?: LogRetention | undefined },
  ) {
    this.#parts = components;
    this.#dir = init.dir;
    this.retention = init.retention ?? DEFAULT_RETENTION;
  }

  async list(): Promise<{ logs: Iterable<KeptLog>; expiries: readonly LogExpiry[] }> {
    await this.#load();
    // A live view, so that a caller sees each container here or in the engine's table.
    return { logs: this.#logs.values(), expiries: this.#expiries };
  }

  pathsOf(containerId: string): LogPaths | undefined {
    return this.#logs.has(containerId) ? pathsIn(join(this.#dir, containerId)) : undefined;
  }

  /** Call before the container's files are deleted. Repeating it after a crash changes nothing. */
  keep(facts: TaskLogFacts, from: LogPaths | undefined): Promise<void> {
    return this.#change(async () => {
      if (this.#logs.has(facts.containerId)) return;
      const dir = join(this.#dir, facts.containerId);
      const limits = await this.#limits();
      const log = { ...facts, keptAt: this.#parts.clock.now(), bytes: 1 };
      const [refused] = evictions([log], limits, log.keptAt);
      if (refused) return this.#evict([refused]).then(() => this.#trim(limits));
      try {
        log.bytes = await linkLog(from, dir, limits.serviceBytes);
        await writeStored(KEPT_LOG_FORMAT, join(dir, FACTS_FILE), log);
      } catch (error) {
        await this.#evict([{ log, reason: 'size' }]);
        throw error;
      }
      this.#logs.set(log.containerId, log);
      await this.#trim(limits);
    });
  }

  /** Deletes what is over a limit. Image garbage collection calls it each minute, before its own work. */
  trim(): Promise<void> {
    return this.#change(async () => {
      if (this.#logs.size > 0) await this.#trim(await this.#limits());
    });
  }

  /** For a full disk: deletes all logs, and resolves with whether there were any. */
  async yieldSpace(): Promise<boolean> {
    let hadLogs = false;
    await this.#change(async () => {
      hadLogs = this.#logs.size > 0;
      await this.#evict([...this.#logs.values()].map((log) => ({ log, reason: 'size' })));
    });
    return hadLogs;
  }

  clear(): Promise<void> {
    return this.#change(async () => {
      this.#logs.clear();
      this.#expiries = [];
      await rm(this.#dir, { recursive: true, force: true });
    });
  }

  #change(action: () => Promise<void>): Promise<void> {
    return this.#lock
      .run(() => this.#load().then(action))
      .catch((error: unknown) => this.#warn(error, 'failed to update the logs of removed tasks'));
  }

  async #limits(): Promise<LogRetention> {
    const stats = await statfs(dirname(this.#dir));
    return retentionOn(this.retention, stats, bytesOf([...this.#logs.values()]));
  }

  #trim(limits: LogRetention): Promise<void> {
    return this.#evict(evictions([...this.#logs.values()], limits, this.#parts.clock.now()));
  }

  async #evict(evicted: readonly Eviction[]): Promise<void> {
    if (evicted.length === 0) return;
    for (const { log } of evicted) this.#logs.delete(log.containerId);
    const expiries = withEvictions(this.#expiries, evicted);
    this.#expiries = expiries;
    // Before the deletion, so that a crash hides no loss. On a full disk the next eviction writes it.
    await writeStored(EXPIRIES_FORMAT, join(this.#dir, EXPIRIES_FILE), { expiries }).catch(
      () => {},
    );
    for (const { log } of evicted) await this.#delete(log.containerId);
  }

  async #delete(name: string): Promise<void> {
    await rm(join(this.#dir, name, FACTS_FILE)).catch(() => {});
    await rm(join(this.#dir, name), { recursive: true, force: true });
  }

  #load(): Promise<void> {
    this.#loaded ??= readdir(this.#dir).then(
      async (names) => {
        for (const name of names)
          await this.#loadEntry(name).catch((error) => this.#discard(name, error));
      },
      (error: unknown) => {
        if (errorCode(error) !== 'ENOENT')
          this.#warn(error, 'cannot list the logs of removed tasks');
      },
    );
    return this.#loaded;
  }

  async #loadEntry(name: string): Promise<void> {
    const path = join(this.#dir, name);
    if (name === EXPIRIES_FILE) this.#expiries = (await readStored(EXPIRIES_FORMAT, path)).expiries;
    else {
      const log = await readStored(KEPT_LOG_FORMAT, join(path, FACTS_FILE));
      this.#logs.set(name, { ...log, containerId: name });
    }
  }

  /** An entry of a newer release, or one that cannot be read just now, stays on the disk. */
  async #discard(name: string, error: unknown): Promise<void> {
    const isIncomplete = ['ENOENT', 'ENOTDIR'].includes(errorCode(error) ?? '');
    if (!isIncomplete) this.#warn(error, 'ignoring the log of a removed task');
    if (isIncomplete || isSwarmError(error, 'SWM_DAMAGED'))
      await this.#delete(name).catch(() => {});
  }

  #warn(error: unknown, message: string): void {
    this.#parts.logger.warn({ dir: this.#dir, err: errorMessage(error) }, message);
  }
}
