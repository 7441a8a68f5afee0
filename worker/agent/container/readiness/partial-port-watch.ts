import { isDeepStrictEqual } from 'node:util';
import { FINDING_LIMITS } from '../../../../common/limits/findings.ts';
import type { NetDriverApi } from '../../../../netdriver/index.ts';
import type { Task } from '../../../../proto/gen/swarm/objects.ts';
import type { PartialPort } from '../../../../proto/gen/swarm/types.ts';
import type { Container } from '../../../engine/types.ts';
import type { PortWatchComponents } from './port-watch.ts';

const WATCH_MS = FINDING_LIMITS.partialPortWatch.max * 1_000;
const BACKOFF_RATIO = 0.5;
const POLL_MIN_MS = 500;

interface Components extends Pick<PortWatchComponents, 'clock' | 'poller'> {
  readonly netdriver: Pick<NetDriverApi, 'partialPort'>;
}

/** Finds a port that a task with several networks has bound on only some of them. */
export class PartialPortWatch {
  readonly #components: Components;
  readonly #find: () => Container | undefined;
  readonly #isWatched: boolean;
  #status: PartialPort | undefined;
  #changes = 0;

  constructor(components: Components, task: Task, find: () => Container | undefined) {
    this.#components = components;
    this.#find = find;
    this.#isWatched = task.networks.length > 1 && !task.jobIteration;
    this.#status = task.status?.container?.partialPort;
  }

  get status(): PartialPort | undefined {
    return this.#status;
  }

  /** Samples a running task for `WATCH_MS`, and beyond that only to end its warning. */
  follow(signal: AbortSignal, onChange: () => void): void {
    const container = this.#isWatched && this.#find();
    if (!container) return;
    const { clock, poller } = this.#components;
    const since = clock.monotonic();
    const done = new AbortController();
    const poll = (): number => {
      if (this.#sample(container)) onChange();
      if (!this.#status && clock.monotonic() - since >= WATCH_MS) done.abort();
      return Math.max(POLL_MIN_MS, BACKOFF_RATIO * (clock.now() - container.state.startedAt));
    };
    poller.add(poll, AbortSignal.any([signal, done.signal]));
  }

  /** Returns whether the status changed. Each change is a Raft write, so their number is limited. */
  #sample({ id }: Container): boolean {
    const found = this.#components.netdriver.partialPort(id);
    if (isDeepStrictEqual(found, this.#status)) return false;
    if (found && ++this.#changes > FINDING_LIMITS.partialPortChanges.max) return false;
    this.#status = found;
    return true;
  }
}
