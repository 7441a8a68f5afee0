import { abbreviate } from '../abbreviate.ts';
import { formatDuration } from './duration.ts';
import { binarySize } from './units.ts';

/** Task status texts that agents write and managers recognize. */

const OOM_KILL = 'OOM kill';
const UNHEALTHY = 'unhealthy container';
const LISTEN_WAIT = 'waiting for a listener on';
const LISTEN_TIMEOUT = 'not listening on';
const SEED_CONFLICT = 'seed conflict';
const SEED_PATHS_MAX = 500;
const CHECK_OUTPUT_MAX = 500;
const CHECK_OUTPUT = new RegExp(
  `(${UNHEALTHY}(?:: health check exited with \\d+)?)(?:: | and ).*`,
  's',
);

/** `memoryLimit` is 0 for a container without one. */
export function oomKillText(memoryLimit: number): string {
  const limit = memoryLimit > 0 ? `limit ${binarySize(memoryLimit)}` : 'no limit';
  return `${OOM_KILL} (out of memory, ${limit})`;
}

export function isOomKill(text: string): boolean {
  return text.startsWith(OOM_KILL);
}

/** One line, because clients print it in a table cell. Exit code -1 is a check that did not exit. */
export function unhealthyText(check: { exitCode: number; output: string } | undefined): string {
  if (!check) return UNHEALTHY;
  const output = abbreviate(check.output.trim().replace(/\s+/g, ' '), CHECK_OUTPUT_MAX);
  if (check.exitCode < 0) return `${UNHEALTHY}: ${output}`;
  const exit = `${UNHEALTHY}: health check exited with ${check.exitCode}`;
  return output ? `${exit}: ${output}` : `${exit} and no output`;
}

export function isUnhealthy(text: string): boolean {
  return text.startsWith(UNHEALTHY);
}

/** Any text that quotes `unhealthyText`, without the health check's output. */
export function withoutCheckOutput(text: string): string {
  return text.replace(CHECK_OUTPUT, '$1');
}

/** `timeoutMs` is 0 for a wait without a deadline. */
export function listenWaitText(ports: string, timeoutMs: number): string {
  return `${LISTEN_WAIT} ${ports}${timeoutMs ? ` (timeout ${formatDuration(timeoutMs)})` : ''}`;
}

export function isListenWait(text: string): boolean {
  return text.startsWith(LISTEN_WAIT);
}

export function listenTimeoutText(ports: string, timeoutMs: number): string {
  return `${LISTEN_TIMEOUT} ${ports} after ${formatDuration(timeoutMs)}`;
}

export function isListenTimeout(text: string): boolean {
  return text.startsWith(LISTEN_TIMEOUT);
}

export const SEED_CONFLICT_ADVICE =
  "The volume keeps the container's version, and has the project's beside it as .NAME.swarm-new. Move that file into place or delete it, then restart the service.";

export function seedConflictText(paths: readonly string[]): string {
  return `${SEED_CONFLICT}: both the project and a container changed ${abbreviate(paths.join(', '), SEED_PATHS_MAX)}`;
}

export function isSeedConflict(text: string): boolean {
  return text.startsWith(SEED_CONFLICT);
}
