import { TaskStatus } from '../../../proto/gen/swarm/types.ts';

/** Whether two statuses report the same, regardless of their timestamps. */
export function isSameReport(a: TaskStatus, b: TaskStatus): boolean {
  if (a.state !== b.state || a.message !== b.message || a.err !== b.err) return false;
  return Buffer.compare(detailsOf(a), detailsOf(b)) === 0;
}

/** Encoded, because a decoded status has default values where the agent's has no field. */
function detailsOf({ container, portStatus, reason, sidecar }: TaskStatus): Uint8Array {
  return TaskStatus.encode(TaskStatus.create({ container, portStatus, reason, sidecar })).finish();
}
