// The watchdog process freezes and thaws a snapshot's writers. The daemon never freezes them itself,
// so no moment at which it dies or stalls can leave them frozen.
import { writeFileSync } from 'node:fs';
import { type Freezer, freezerState, setFrozen } from '../../../runtime/system/freezer.ts';

export interface FreezeOrder {
  readonly freezers: readonly Freezer[];
  /** Frozen by a user. They must stay so, and are never thawed. */
  readonly paused: readonly Freezer[];
  readonly limitMs: number;
}

export interface PauseEnd {
  /** Only `held` means that all writers were frozen until the daemon asked for the thaw. */
  readonly outcome: 'held' | 'expired' | 'broken';
  readonly pausedMs: number;
}

export type WatchdogMessage = 'ready' | 'frozen' | PauseEnd;

const POLL_MS = 1;

let pause: (FreezeOrder & { readonly since: number }) | undefined;

function send(message: WatchdogMessage, then: () => void = () => {}): void {
  process.send?.(message, then);
}

function isFrozen({ freezers, paused }: FreezeOrder): boolean {
  return [...freezers, ...paused].every((one) => ['frozen', 'gone'].includes(freezerState(one)));
}

function freeze(): void {
  if (!pause) return;
  // Repeated, because cgroup v1 can miss a process that forks.
  for (const freezer of pause.freezers) setFrozen(freezer, true);
  if (isFrozen(pause)) send('frozen');
  else setTimeout(freeze, POLL_MS);
}

function thaw(): void {
  for (const freezer of pause?.freezers ?? []) setFrozen(freezer, false);
  pause = undefined;
}

function end(outcome: PauseEnd['outcome']): void {
  if (!pause) return;
  const { since } = pause;
  thaw();
  send({ outcome, pausedMs: Math.ceil(performance.now() - since) }, () => process.exit());
}

// Without "swarmd" in its name, `pkill swarmd` spares it.
writeFileSync('/proc/self/comm', 'swarm-watchdog');
process.on('exit', thaw);
for (const event of ['disconnect', 'SIGTERM', 'SIGINT', 'SIGHUP']) {
  process.on(event, () => process.exit());
}
process.on('message', (message: FreezeOrder | 'thaw') => {
  if (message === 'thaw') return end(pause && isFrozen(pause) ? 'held' : 'broken');
  pause = { ...message, since: performance.now() };
  setTimeout(() => end('expired'), message.limitMs);
  freeze();
});
send('ready');
