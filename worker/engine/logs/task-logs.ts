import type { Clock } from '../../../common/async/clock.ts';
import type { TaskIdentity } from '../../../common/docker/logs/log-selector.ts';
import type { LogLine } from '../../runtime/io/log-format.ts';
import { readLogBatches } from '../../runtime/io/log-reader.ts';
import { isTruncated, type LogPaths } from '../../runtime/io/log-rotation.ts';
import type { ContainerRecord } from '../record/record.ts';
import type { ContainerTable } from '../state/table.ts';
import type { ContainerLogs } from './container-logs.ts';
import type { GrepPool } from './grep/grep-pool.ts';
import { taskLogFacts } from './kept/facts.ts';
import type { KeptLogs } from './kept/kept-logs.ts';
import type { TaskLogOptions, TaskLogsApi } from './kept/types.ts';

export interface TaskLogsComponents {
  readonly clock: Clock;
  readonly table: Pick<ContainerTable, 'byId'>;
  readonly logs: ContainerLogs;
  readonly keptLogs: KeptLogs;
}

/** Reads the log of a task's container, before, while and after the container is removed. */
export class TaskLogs implements TaskLogsApi {
  readonly #parts: TaskLogsComponents;
  #grep: Promise<GrepPool> | undefined;

  constructor(components: TaskLogsComponents) {
    this.#parts = components;
  }

  /** For a container that is being removed, and has stopped. Never fails. */
  async keep(record: ContainerRecord, identity: TaskIdentity | undefined): Promise<void> {
    if (record.taskId === '' || record.state.startedAt === 0) return;
    const { keptLogs, logs } = this.#parts;
    await keptLogs.keep(
      taskLogFacts(record, logs.detailsOf(record), identity),
      logs.filesOf(record),
    );
  }

  kept(): ReturnType<TaskLogsApi['kept']> {
    return this.#parts.keptLogs.list();
  }

  async *read(id: string, { cancel, grep, ...options }: TaskLogOptions): AsyncGenerator<LogLine[]> {
    const first = this.#pathsOf(id);
    if (!first) return;
    // The files may move to the kept logs between two of them, so each access looks them up.
    const current = () => this.#parts.keptLogs.pathsOf(id) ?? first;
    const paths = {
      get path() {
        return current().path;
      },
      get formerPath() {
        return current().formerPath;
      },
    };
    const writer = this.#parts.table.byId(id)?.run?.log;
    const filter = grep
      ? async (records: Buffer) => (await this.#pool()).match({ pattern: grep, records }, cancel)
      : undefined;
    yield* readLogBatches(paths, writer, { ...options, filter });
  }

  isTruncated(id: string): boolean {
    const paths = this.#pathsOf(id);
    return paths !== undefined && isTruncated(paths);
  }

  clear(): Promise<void> {
    return this.#parts.keptLogs.clear();
  }

  async stop(): Promise<void> {
    (await this.#grep)?.stop();
  }

  #pathsOf(id: string): LogPaths | undefined {
    const { keptLogs, logs, table } = this.#parts;
    const record = table.byId(id)?.record;
    return keptLogs.pathsOf(id) ?? (record && logs.filesOf(record));
  }

  #pool(): Promise<GrepPool> {
    this.#grep ??= import('./grep/grep-pool.ts').then(({ GrepPool }) => new GrepPool(this.#parts));
    return this.#grep;
  }
}
