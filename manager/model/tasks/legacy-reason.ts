// Codes for the statuses that releases before 0.4.0 wrote or stored. Their texts are frozen; no other code matches one.

import { TaskReason, TaskState, type TaskStatus } from '../../../proto/gen/swarm/types.ts';

type Patterns = readonly (readonly [RegExp, TaskReason])[];

// In each list, the first match applies.
const MESSAGES: Patterns = [
  [/^waiting for a listener on/, TaskReason.AWAITING_PORT],
  [/^OOM kill/, TaskReason.OOM_KILLED],
  [/^seed conflict/, TaskReason.SEED_CONFLICT],
  [/^cannot run the health check/, TaskReason.HEALTH_UNKNOWN],
  [/^waiting for its dependency /, TaskReason.AWAITING_DEPENDENCY],
  [/^orphaned: /, TaskReason.NODE_LOST],
];

const UNPLACED: Patterns = [
  [/^no available IPv[46] addresses on network |no network address left/, TaskReason.NO_ADDRESS],
  [/^no suitable node/, TaskReason.NO_NODE],
  [/^(volume|bind source) /, TaskReason.DATA_UNAVAILABLE],
];

const ERRORS: Patterns = [
  [/^the node rebooted/, TaskReason.HOST_REBOOTED],
  [/^the container runtime failed/, TaskReason.RUNTIME_FAILED],
  [/^assigned node no longer meets constraints/, TaskReason.MISPLACED],
  [/^(post-start|pre-stop) hook /, TaskReason.HOOK_FAILED],
  [/^OOM kill/, TaskReason.OOM_KILLED],
  [/^not listening on/, TaskReason.LISTEN_TIMEOUT],
  [/^unhealthy container/, TaskReason.UNHEALTHY],
  [/^exited with code 0$|non-zero exit/, TaskReason.EXITED],
  [/a canary cannot keep the volume at/, TaskReason.CANARY_VOLUME],
  [/^(volume|bind source) .*: .*"swarmctl volume (adopt|release) /, TaskReason.DATA_UNAVAILABLE],
  [/no space left|disk (is )?full/i, TaskReason.DISK_FULL],
  [/port is already|address already in use/i, TaskReason.PORT_IN_USE],
  [/executable file not found|exec format error|exec: /i, TaskReason.BAD_COMMAND],
  [/\b(mount|bind source|volume)\b/i, TaskReason.MOUNT_FAILED],
  [/\b(image|manifest|registry|pull|repository)\b/i, TaskReason.IMAGE_UNAVAILABLE],
];

export function legacyReason({ state, err, message }: TaskStatus): {
  reason: TaskReason;
  sidecar: string;
} {
  if (state === TaskState.COMPLETE) return { reason: TaskReason.EXITED, sidecar: '' };
  const whole = err || message;
  const [, sidecar = '', text = whole] = /^sidecar ([\w-]+): (.*)$/s.exec(whole) ?? [];
  const ofError = state < TaskState.ASSIGNED ? UNPLACED : ERRORS;
  const match = (err ? ofError : MESSAGES).find(([pattern]) => pattern.test(text));
  return { reason: match?.[1] ?? TaskReason.OTHER, sidecar };
}

export function legacySubject({ err }: TaskStatus): string {
  return /^no available IPv[46] addresses on network (\S+):/.exec(err)?.[1] ?? '';
}
