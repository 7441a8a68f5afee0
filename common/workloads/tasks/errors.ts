import { abbreviate } from '../../base/abbreviate.ts';
import { MANY_WRITERS } from '../../data/volume-policy.ts';
import { formatDuration } from '../../formats/duration.ts';
import { binarySize } from '../../formats/units.ts';
import type { HookPhase } from '../options/hooks.ts';

/** The texts of task statuses. They are for people: programs read `TaskStatus.reason`. */

const OOM_KILL = 'OOM kill';
const UNHEALTHY = 'unhealthy container';
const LISTEN_WAIT = 'waiting for a listener on';
const LISTEN_TIMEOUT = 'not listening on';
const SEED_CONFLICT = 'seed conflict';
const CANARY_VOLUME = 'a canary cannot keep the volume at';
const SEED_PATHS_MAX = 500;
const CHECK_OUTPUT_MAX = 500;
const HOOK_FAILURE =
  /((?:post-start|pre-stop) hook \d+ (?:exited with \d+|timed out after [\w.]+|did not start))(?:: .*)?/s;
const CHECK_OUTPUT = new RegExp(
  `(${UNHEALTHY}(?:: health check exited with \\d+)?)(?:: | and ).*`,
  's',
);

/** `memoryLimit` is 0 for a container without one. */
export function oomKillText(memoryLimit: number): string {
  const limit = memoryLimit > 0 ? `limit ${binarySize(memoryLimit)}` : 'no limit';
  return `${OOM_KILL} (out of memory, ${limit})`;
}

export function canaryVolumeText(target: string): string {
  return `${CANARY_VOLUME} ${target}, which its image declares: mount a named volume there with ${MANY_WRITERS}, mount a tmpfs if the data is disposable, or remove the canary policy`;
}

/** One line, because clients print it in a table cell. Exit code -1 is a check that did not exit. */
export function unhealthyText(check: { exitCode: number; output: string } | undefined): string {
  if (!check) return UNHEALTHY;
  const output = abbreviate(check.output.trim().replace(/\s+/g, ' '), CHECK_OUTPUT_MAX);
  if (check.exitCode < 0) return `${UNHEALTHY}: ${output}`;
  const exit = `${UNHEALTHY}: health check exited with ${check.exitCode}`;
  return output ? `${exit}: ${output}` : `${exit} and no output`;
}

/** Any text that quotes `unhealthyText` or `hookFailureText`, without the command's output. */
export function withoutCheckOutput(text: string): string {
  return text.replace(CHECK_OUTPUT, '$1').replace(HOOK_FAILURE, '$1');
}

/** `timeoutMs` is 0 for a wait without a deadline. */
export function listenWaitText(ports: string, timeoutMs: number): string {
  return `${LISTEN_WAIT} ${ports}${timeoutMs ? ` (timeout ${formatDuration(timeoutMs)})` : ''}`;
}

export function listenTimeoutText(ports: string, timeoutMs: number): string {
  return `${LISTEN_TIMEOUT} ${ports} after ${formatDuration(timeoutMs)}`;
}

export const SEED_CONFLICT_ADVICE =
  "The volume keeps the container's version, and has the project's beside it as .NAME.swarm-new. Move that file into place or delete it, then restart the service.";

export function seedConflictText(paths: readonly string[]): string {
  return `${SEED_CONFLICT}: both the project and a container changed ${abbreviate(paths.join(', '), SEED_PATHS_MAX)}`;
}

/** `outcome` is absent for a hook that did not start. */
export function hookFailureText(
  hook: `${HookPhase} hook ${number}`,
  output: string,
  outcome?: { readonly exitCode: number } | { readonly timeoutMs: number },
): string {
  const detail = output.trim() && `: ${output.trim().replace(/\s+/g, ' ')}`;
  if (!outcome) return `${hook} did not start${detail}`;
  if ('exitCode' in outcome) return `${hook} exited with ${outcome.exitCode}${detail}`;
  return `${hook} timed out after ${formatDuration(outcome.timeoutMs)}${detail}`;
}

export function healthUnknownText(cause: string): string {
  return `cannot run the health check: ${abbreviate(cause, CHECK_OUTPUT_MAX)}`;
}

export function dependencyWaitText(service: string, timeoutMs: number): string {
  return `waiting for its dependency ${service} (timeout ${formatDuration(timeoutMs)})`;
}

export const HOST_REBOOTED = 'the node rebooted';
export const RUNTIME_FAILED = 'the container runtime failed';
export const SIDECAR_COMPLETED = 'exited with code 0';

/** `sidecar` is empty for the main container. */
export function sidecarText(sidecar: string, text: string): string {
  return sidecar ? `sidecar ${sidecar}: ${text}` : text;
}
