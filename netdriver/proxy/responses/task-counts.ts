import type { CheckedService, TaskResponses } from '../../../proto/gen/swarm/samples.ts';
import type { Outcome } from '../config/index.ts';

/** The first report of an update looks back this far, for what the old version answered. */
const KEPT_MS = 10_000;
/** Fractions of the requests at which the tasks that an update has displaced get requests again. */
const TROUBLE = { errors: 0.05, misses: 0.5 };

type Counts = { -readonly [Name in keyof TaskResponses]-?: NonNullable<TaskResponses[Name]> };

interface Batch {
  readonly at: number;
  readonly tasks: Map<string, Counts>;
  isReported: boolean;
}

/** The recent responses of one service's tasks on this node. */
export class TaskCounts {
  #batches: Batch[] = [];

  add({ kind }: Outcome, taskId: string, now: number): void {
    let batch = this.#batches.at(-1);
    if (batch?.at !== now || batch.isReported) {
      batch = { at: now, tasks: new Map(), isReported: false };
      this.#batches.push(batch);
    }
    const counts = entryOf(batch.tasks, taskId);
    counts.requests++;
    if (kind === 'failed') counts.errors++;
    if (kind === 'not-found') counts.notFound++;
    if (kind === 'bad-request') counts.badRequests++;
    if (kind === 'served') counts.served++;
  }

  /** False if nothing is left. */
  expire(now: number): boolean {
    this.#batches = this.#batches.filter(({ at }) => now - at < KEPT_MS);
    return this.#batches.length > 0;
  }

  /** What was not taken before. */
  take(): Omit<CheckedService, 'serviceId'> {
    const tasks = sumOf(this.#batches.filter(({ isReported }) => !isReported));
    for (const batch of this.#batches) batch.isReported = true;
    return { hasTraffic: this.#batches.length > 0, tasks };
  }

  /** Whether one of these tasks answers so badly that it needs a control group. */
  isTroubled(taskIds: ReadonlySet<string>): boolean {
    return sumOf(this.#batches).some(
      ({ taskId, requests, errors, notFound, badRequests }) =>
        taskIds.has(taskId) &&
        (errors >= TROUBLE.errors * requests ||
          notFound + badRequests >= TROUBLE.misses * requests),
    );
  }
}

function sumOf(batches: readonly Batch[]): Counts[] {
  const sums = new Map<string, Counts>();
  for (const counts of batches.flatMap(({ tasks }) => [...tasks.values()])) {
    const sum = entryOf(sums, counts.taskId);
    sum.requests += counts.requests;
    sum.errors += counts.errors;
    sum.notFound += counts.notFound;
    sum.badRequests += counts.badRequests;
    sum.served += counts.served;
  }
  return [...sums.values()];
}

function entryOf(tasks: Map<string, Counts>, taskId: string): Counts {
  const entry = tasks.get(taskId) ?? {
    taskId,
    requests: 0,
    errors: 0,
    notFound: 0,
    badRequests: 0,
    served: 0,
  };
  tasks.set(taskId, entry);
  return entry;
}
