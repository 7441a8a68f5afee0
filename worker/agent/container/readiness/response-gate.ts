import type { Clock } from '../../../../common/async/clock.ts';
import { endsWithin } from '../../../../common/async/deadline.ts';
import { Trigger } from '../../../../common/async/trigger.ts';
import type { Task } from '../../../../proto/gen/swarm/objects.ts';
import {
  ResponseCheck_Phase as Phase,
  type ResponseCheck,
  TaskReason,
} from '../../../../proto/gen/swarm/types.ts';
import { withReason } from '../../../engine/failure-reason.ts';
import type { Report } from '../../controller.ts';

/** In timeouts of the check. With the listen timeout, that is well beyond the longest that a leader takes to decide. */
const HOLD_TIMEOUTS = 5;
const HOLD_MARGIN_MS = 60_000;

/** Carries out the leader's verdict on a task's responses. */
export class ResponseGate {
  readonly #clock: Clock;
  #holdMs = 0;
  #mayHold = true;
  readonly #changed = new Trigger();
  #check: ResponseCheck | undefined;

  constructor(clock: Clock, task: Task) {
    this.#clock = clock;
    this.update(task);
  }

  update({ responseCheck, listenWait }: Task): void {
    this.#check = responseCheck;
    this.#holdMs =
      HOLD_TIMEOUTS * (responseCheck?.timeoutMs ?? 0) +
      (listenWait?.timeoutMs ?? 0) +
      HOLD_MARGIN_MS;

    this.#changed.fire();
  }

  get isHolding(): boolean {
    return this.#mayHold && this.#check?.holdsTraffic === true && !this.#isAdmitted;
  }

  /** For the restart of a task that has had requests already, perhaps without a verdict. */
  endHold(): void {
    this.#mayHold = false;
  }

  /** Resolves when the task may get requests, or if no leader decides. Rejects if it has failed. */
  async untilAdmitted(signal: AbortSignal, report: Report): Promise<void> {
    report('waiting for the check of its responses', { reason: TaskReason.AWAITING_RESPONSE });
    const decided = this.#until(() => !this.isHolding, signal);
    // The timeout may be raised meanwhile.
    for (let waitedMs = 0; waitedMs < this.#holdMs; ) {
      const leftMs = this.#holdMs - waitedMs;
      if (await endsWithin(this.#clock, leftMs, decided, signal)) return;
      waitedMs += leftMs;
    }
  }

  /** Like `running`, but rejects when the task fails its check. */
  during(running: Promise<void>, signal: AbortSignal): Promise<void> {
    if (this.#hasPassed) return running;
    return Promise.race([running, this.#until(() => this.#hasPassed, signal).then(() => running)]);
  }

  get #hasPassed(): boolean {
    return !this.#check || this.#check.phase === Phase.PASSED;
  }

  get #isAdmitted(): boolean {
    return this.#hasPassed || this.#check?.phase === Phase.TRIAL;
  }

  async #until(isDone: () => boolean, signal: AbortSignal): Promise<void> {
    while (!isDone()) {
      if (this.#check?.phase === Phase.FAILED) throw errorOf(this.#check);
      await this.#changed.wait(signal);
    }
  }
}

function errorOf({ failure, isUnreachable }: ResponseCheck): Error {
  return isUnreachable
    ? withReason(new Error(failure), TaskReason.NETWORK_FAILED)
    : withReason(new Error(`bad responses: ${failure}`), TaskReason.BAD_RESPONSES);
}
