import type { Dataset } from './datasets.ts';
import { type Accessor, nameOf } from './driver.ts';
import type { Kind, Operation, Order, Workload } from './steps.ts';
import type { Fail } from './violation.ts';
import { isPinned } from './workloads.ts';

interface Job {
  readonly hasOwnCommand: boolean;
  readonly beganWhileStopped: boolean;
}

/** After these, no service is known to be stopped. */
const MAY_START_ALL: readonly Kind[] = [
  'deploy',
  'rename',
  'rollback',
  'remove-stack',
  'down',
  'recover',
  'disaster',
];

/** Judges `two writers`: writers overlap only where the user asked for both. */
export class Writers {
  readonly #fail: Fail;
  /** In the order of their first writes. */
  readonly #writers = new Map<Dataset, Accessor[]>();
  /** Pairs of services that one stack file has listed together. */
  readonly #pairs = new Set<string>();
  readonly #startsFirst = new Set<string>();
  /** The volumes to which some request has given many writers. */
  readonly #shared = new Set<string>();
  readonly #stopped = new Set<string>();
  readonly #jobs = new Map<number | undefined, Job>();

  constructor(fail: Fail) {
    this.#fail = fail;
  }

  onRequest(operation: Operation): void {
    const { kind } = operation;
    if (kind === 'update' && operation.order === 'start-first')
      this.#startsFirst.add(operation.service);
    if (kind === 'create') this.#noteServices([operation.workload], 'stop-first');
    if ('file' in operation) this.#noteServices(operation.file.services, operation.file.order);
    if (kind === 'run') {
      this.#jobs.set(operation.job, {
        hasOwnCommand: operation.command === 'own',
        beganWhileStopped: this.#stopped.has(operation.service),
      });
    } else if ('service' in operation) this.#stopped.delete(operation.service);
    if (MAY_START_ALL.includes(kind)) this.#stopped.clear();
  }

  onAccepted(operation: Operation): void {
    if (operation.kind === 'stop') this.#stopped.add(operation.service);
  }

  /** A writer overlaps with every writer that has started since its own first write. */
  onWrite(writer: Accessor, data: Dataset): void {
    const writers = this.#writers.get(data) ?? [];
    this.#writers.set(data, writers);
    const index = writers.findIndex(({ id }) => id === writer.id);
    if (index < 0) return void writers.push(writer);
    if (this.#shared.has(data.volume)) return;
    const other = writers.slice(index + 1).find((later) => !this.#mayOverlap(writer, later));
    if (!other) return;
    const copy = `${data.host}/${data.volume}`;
    this.#fail('two writers', `${nameOf(writer)} and ${nameOf(other)} write to ${copy}`);
  }

  #mayOverlap(first: Accessor, later: Accessor): boolean {
    if (first.service === '' || later.service === '') return true;
    const [firstJob, laterJob] = [this.#jobs.get(first.job), this.#jobs.get(later.job)];
    const isSameSlot = first.service === later.service && first.slot === later.slot;
    if (isSameSlot && firstJob?.beganWhileStopped && !laterJob) return false;
    if ([firstJob, laterJob].some((job) => job && !job.hasOwnCommand)) return true;
    if (first.service !== later.service)
      return this.#pairs.has(`${first.service} ${later.service}`);
    return !isSameSlot || (!isPinned(first) && this.#startsFirst.has(first.service));
  }

  #noteServices(services: readonly Workload[], order: Order): void {
    for (const { name, mounts } of services) {
      for (const { volume, hasManyWriters } of mounts) if (hasManyWriters) this.#shared.add(volume);
      if (order === 'start-first') this.#startsFirst.add(name);
      for (const other of services) this.#pairs.add(`${name} ${other.name}`);
    }
  }
}
