import { type Clock, untilNextTick } from '../../common/async/clock.ts';

const CHECK_MS = 1_000;
/** The process is idle after this many checks in a row below this share of a CPU. */
const IDLE_CHECKS = 10;
const IDLE_SHARE = 0.05;

export interface IdleWatchComponents {
  readonly clock: Clock;
  /** The CPU time that the process has used so far. */
  readonly cpuMs: () => number;
  readonly onChange: (isIdle: boolean) => void;
}

/** Tells from its CPU time whether the process is idle. It runs for the life of the process. */
export class IdleWatch {
  readonly #components: IdleWatchComponents;
  #quietChecks = 0;

  constructor(components: IdleWatchComponents) {
    this.#components = components;
  }

  get isIdle(): boolean {
    return this.#quietChecks >= IDLE_CHECKS;
  }

  start(): void {
    this.#checkLater(this.#components.cpuMs());
  }

  #checkLater(before: number): void {
    const { clock, cpuMs, onChange } = this.#components;
    const waitMs = untilNextTick(clock, CHECK_MS);
    clock.setTimer(waitMs, () => {
      const wasIdle = this.isIdle;
      const used = cpuMs();
      this.#quietChecks = used - before < IDLE_SHARE * waitMs ? this.#quietChecks + 1 : 0;
      if (this.isIdle !== wasIdle) onChange(this.isIdle);
      this.#checkLater(used);
    });
  }
}
