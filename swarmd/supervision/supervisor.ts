import type { Clock, Timer } from '../../common/async/clock.ts';
import { errorMessage } from '../../common/base/errors.ts';
import type { Logger } from '../../common/log/logger.ts';
import type { SwarmNodeState } from '../api/node-api.ts';
import type { Supervision } from './supervision.ts';

/** Renewed after a third of it. */
const STOP_EXTENSION_MS = 30_000;

const PHASES: Readonly<Record<SwarmNodeState['localNodeState'], string>> = {
  inactive: 'Not in a swarm',
  pending: 'Joining or starting',
  active: 'Swarm worker',
  locked: 'Locked: run "swarmctl swarm unlock"',
  error: 'Swarm component failed to start',
};

export interface SupervisorComponents {
  readonly clock: Pick<Clock, 'setTimer'>;
  readonly logger: Logger;
  /** Microseconds of CLOCK_MONOTONIC, by which systemd tells which reload is meant. */
  readonly monotonicUs: () => bigint;
  readonly send: (socket: string, text: string) => void;
}

/**
 * Tells systemd how the daemon is doing, as man sd_notify describes. Without systemd it tells nobody.
 */
export class Supervisor {
  readonly #components: SupervisorComponents;
  readonly #supervision: Supervision;
  #watchdog: Timer | undefined;
  #status = '';

  constructor(components: SupervisorComponents, supervision: Supervision) {
    this.#components = components;
    this.#supervision = supervision;
  }

  /** Whether systemd started the daemon. */
  get isPresent(): boolean {
    return Boolean(this.#supervision.notifySocket);
  }

  /** It serves: after its start, and after a reload. */
  ready(): void {
    this.#notify('READY=1');
    this.#watchdog?.cancel();
    this.#feedWatchdog();
  }

  reloading(): void {
    this.#notify(`RELOADING=1\nMONOTONIC_USEC=${this.#components.monotonicUs()}`);
  }

  stopping(): void {
    this.#notify('STOPPING=1');
  }

  /** Extends TimeoutStopSec= for as long as the event loop runs: grace periods may be longer. */
  extendStopTimeout(): void {
    this.#notify(`EXTEND_TIMEOUT_USEC=${STOP_EXTENSION_MS * 1_000}`);
    this.#components.clock.setTimer(STOP_EXTENSION_MS / 3, () => this.extendStopTimeout());
  }

  /** One sentence, as `systemctl status` shows it. */
  status(text: string): void {
    const line = text.replace(/\s+/g, ' ');
    if (line === this.#status) return;
    this.#status = line;
    this.#notify(`STATUS=${line}`);
  }

  /** By a timer of the event loop: a loop that hangs gives no sign of life. */
  #feedWatchdog(): void {
    const { watchdogMs } = this.#supervision;
    if (watchdogMs === undefined) return;
    this.#watchdog = this.#components.clock.setTimer(watchdogMs / 2, () => {
      this.#notify('WATCHDOG=1');
      this.#feedWatchdog();
    });
  }

  #notify(text: string): void {
    const { notifySocket } = this.#supervision;
    if (!notifySocket) return;
    try {
      this.#components.send(notifySocket, text);
    } catch (error) {
      this.#components.logger.warn({ err: errorMessage(error) }, 'failed to notify systemd');
    }
  }
}

/** How a node stands to swarms, in one sentence. */
export function statusLine({ localNodeState, role, error }: SwarmNodeState): string {
  const isManager = localNodeState === 'active' && role === 'manager';
  const phase = isManager ? 'Swarm manager' : PHASES[localNodeState];
  return error ? `${phase}: ${error}` : phase;
}
