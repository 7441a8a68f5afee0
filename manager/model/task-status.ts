import { TaskStatus } from '../../proto/gen/swarm/types.ts';

/** A manager's change to a status. The old code explained the old texts, so it never carries over. */
export function changedStatus(
  status: TaskStatus | undefined,
  change: Partial<TaskStatus>,
): TaskStatus {
  const {
    reason: _reason,
    sidecar: _sidecar,
    subject: _subject,
    ...kept
  } = status ?? TaskStatus.create();
  return { ...kept, ...change };
}
