import { isBindName } from '../../../common/data/volume-stamp.ts';
import { TaskReason } from '../../../proto/gen/swarm/types.ts';
import type { Container } from '../../engine/types.ts';
import type { Report } from '../controller.ts';

/** Names the container that delays a task's start. The ID comes first, because `service ps` truncates. */
export function reportWait(report: Report, { id, name }: Container, conflict: string): void {
  const subject = id.slice(0, 12);
  const cause = { reason: TaskReason.AWAITING_CONTAINER, subject };
  report(`waiting for container ${subject} (${name}), which ${conflict}`, cause);
}

export function dataText(name: string): string {
  return isBindName(name) ? name : `volume ${name}`;
}

/** Whether the agent has yet to start the container, for the first time or in a restart. */
export function awaitsStart(container: Container | undefined): boolean {
  return container?.state.status === 'created' || container?.restart?.isDue === true;
}
