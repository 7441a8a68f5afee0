import { SwarmError } from '../../../common/base/errors.ts';
import { deployOf } from '../../unit/manager/stacks/models.ts';
import type { ControlPlane } from '../control-plane.ts';
import type { Trace } from '../world/trace.ts';
import { Apps } from './apps.ts';
import { Driver } from './driver.ts';
import { describeSnapshot, findService, observe } from './observe.ts';
import { type Check, Oracle } from './oracle.ts';
import type { Snapshot } from './snapshot.ts';
import { fileOf, HOST, plainRelease, SIDE_HOST } from './specs.ts';
import { describe, type Setup, type Step } from './steps.ts';
import { Visitors } from './visitors.ts';

const TICK_MS = 1_000;
const FIRST_DEPLOY_MS = 6_000;
/** A stack's controller has written its services by then. */
const COMMAND_MS = 150;
const QUIET_TICKS = 2;
/** A task without a listen timeout gets the progress deadline, in each of three slots. */
const SETTLE_MAX_MS = 2_000_000;
const COMMITS_MAX = 10_000;

export class ReleaseViolation extends Error {
  constructor(check: Check, message: string) {
    super(`${check}: ${message}`);
    this.name = check;
  }
}

/** Performs steps, and shows the oracle every commit. */
export class ScenarioRun {
  /** Each step, with the state in which it left the service. */
  readonly history: string[] = [];
  commits = 0;
  readonly #plane: ControlPlane;
  readonly #trace: Trace;
  readonly #apps: Apps;
  #violation: ReleaseViolation | undefined;
  #state = '';

  constructor(plane: ControlPlane, trace: Trace) {
    this.#plane = plane;
    this.#trace = trace;
    this.#apps = new Apps(plane);
  }

  async run(setup: Setup, steps: readonly Step[]): Promise<void> {
    const plane = this.#plane;
    const file = fileOf(setup, plainRelease(setup.image), [HOST, SIDE_HOST]);
    await plane.during(plane.control.deployStack(deployOf([file])));
    await plane.run(FIRST_DEPLOY_MS);
    const driver = new Driver(plane, new Visitors(plane, this.#apps, setup.hasVisitors), setup);
    const oracle = new Oracle(this.#look(), (check, message) => this.#fail(check, message));
    plane.store.subscribe(() => {
      if (++this.commits === COMMITS_MAX) this.#endBusyLoop();
      if (!this.#violation) oracle.see(this.#look());
    });
    await this.#settle(oracle);
    for (const step of steps) await this.#perform(step, driver, oracle);
    await this.#settle(oracle);
  }

  async #perform(step: Step, driver: Driver, oracle: Oracle): Promise<void> {
    this.#trace.add(this.#plane.clock.now(), 'user', 'step', describe(step));
    oracle.begin(step);
    const refusal = await driver.perform(step).then(() => undefined, refusalOf);
    if (!refusal) await this.#plane.run(COMMAND_MS);
    oracle.end(refusal !== undefined);
    try {
      await (step.delayMs === undefined ? this.#settle(oracle) : this.#wait(oracle, step.delayMs));
    } finally {
      this.history.push(`${describe(step)}, // ${refusal ?? this.#state}`);
    }
  }

  async #settle(oracle: Oracle): Promise<void> {
    for (let ms = 0, quiet = 0; quiet < QUIET_TICKS; ms += TICK_MS) {
      if (ms > SETTLE_MAX_MS && oracle.awaited)
        this.#fail('stuck', `waiting for ${oracle.awaited}`);
      await this.#wait(oracle, TICK_MS);
      quiet = oracle.awaited ? 0 : quiet + 1;
    }
    oracle.settled();
  }

  async #wait(oracle: Oracle, ms: number): Promise<void> {
    await this.#plane.run(ms);
    if (!this.#violation) oracle.see(this.#look());
    if (this.#violation) throw this.#violation;
  }

  /** Virtual time stands still in such a loop, so no timeout would end it. */
  #endBusyLoop(): void {
    this.#fail('stuck', 'the controllers write without end');
    void this.#plane.store.update((tx) =>
      tx.update('service', { ...findService(tx, 'web')!, stopped: { isOnDemand: false } }),
    );
  }

  #fail(check: Check, message: string): void {
    this.#violation ??= new ReleaseViolation(check, `${message} (${this.#look().message})`);
  }

  #look(): Snapshot {
    const { store, clock } = this.#plane;
    const snapshot = store.view((tx) => observe(tx, this.#apps, clock.now()));
    const state = describeSnapshot(snapshot);
    if (state !== this.#state)
      this.#trace.add(snapshot.now, '-', 'service', `${state} ${snapshot.message}`);
    this.#state = state;
    return snapshot;
  }
}

/** An invalid request is a bug of the driver. */
function refusalOf(error: unknown): string {
  if (!(error instanceof SwarmError) || error.code === 'SWM_INVALID_ARGUMENT') throw error;
  return `refused: ${error.message}`;
}
