import { type ChildProcess, fork } from 'node:child_process';
import { extname } from 'node:path';
import type { Clock } from '../../../../common/async/clock.ts';
import { deferred } from '../../../../common/async/deferred.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import { setFrozen } from '../../../runtime/system/freezer.ts';
import type { FreezeOrder, PauseEnd, WatchdogMessage } from './watchdog-main.ts';

/** Beside this module in the sources, in dist/ and in the bundle. */
const PROGRAM = new URL(`./watchdog-main${extname(import.meta.url)}`, import.meta.url);
/** A watchdog that misses the limit by this much is killed, and the daemon thaws. */
const GRACE_MS = 1_000;

/** The daemon's end of a watchdog process, which serves one pause. */
export class Watchdog {
  readonly #clock: Clock;
  readonly #child: ChildProcess;
  readonly #ready = deferred<boolean>();
  readonly #frozen = deferred<boolean>();
  /** Undefined if the process died without a report. */
  readonly #ended = deferred<PauseEnd | undefined>();

  constructor({ clock }: { readonly clock: Clock }) {
    this.#clock = clock;
    // It inherits the daemon's raised priority. Its own session hides it from job control signals.
    this.#child = fork(PROGRAM, { detached: true, stdio: ['ignore', 'ignore', 'ignore', 'ipc'] });
    const end = (report?: PauseEnd) => {
      this.#ready.resolve(false);
      this.#frozen.resolve(false);
      this.#ended.resolve(report);
    };
    this.#child.on('message', (message: WatchdogMessage) => {
      if (message === 'ready') this.#ready.resolve(true);
      else if (message === 'frozen') this.#frozen.resolve(true);
      else end(message);
    });
    for (const event of ['close', 'error']) this.#child.on(event, () => end());
  }

  async ready(): Promise<void> {
    if (await this.#ready.promise) return;
    throw new SwarmError('SWM_INTERNAL', 'the watchdog process of the snapshot did not start');
  }

  /** Runs `action` once all are frozen. Resolves at the thaw, which may precede the end of `action`. */
  async pause(order: FreezeOrder, action: () => Promise<void>): Promise<PauseEnd> {
    const send = (message: FreezeOrder | 'thaw') => this.#child.send(message, () => {});
    let isLate = false;
    const timer = this.#clock.setTimer(order.limitMs + GRACE_MS, () => {
      isLate = true;
      this.#child.kill('SIGKILL');
    });
    send(order);
    if (await this.#frozen.promise) {
      const thaw = () => send('thaw');
      void action().then(thaw, thaw);
    }
    const report = await this.#ended.promise;
    timer.cancel();
    if (report) return report;
    for (const freezer of order.freezers) setFrozen(freezer, false);
    return { outcome: isLate ? 'expired' : 'broken', pausedMs: 0 };
  }

  /** Also ends a pause. */
  stop(): void {
    this.#child.kill('SIGTERM');
  }
}
