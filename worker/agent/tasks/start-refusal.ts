import { conflict, type SwarmError } from '../../../common/base/errors.ts';
import { wording } from '../../../common/remedies/advise.ts';
import { command } from '../../../common/remedies/commands.ts';
import { subjectFrom } from '../../../common/remedies/subject.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import { TaskState, type TaskStatus } from '../../../proto/gen/swarm/types.ts';
import { sidecarOf } from '../../engine/logs/kept/facts.ts';
import type { Container } from '../../engine/types.ts';

/** Why a user cannot start a task's container. The remedy is in the message, since Docker's clients show no hint. */
export function startRefusal(
  container: Container,
  assigned: { readonly task: Task; readonly status: TaskStatus } | undefined,
): SwarmError {
  const { name, state } = container;
  const refusal = (text: string) => conflict(`cannot start container ${name}: ${text}`);
  if (!assigned) return refusal('its task was removed; "swarmctl ps" lists the current containers');
  const { task, status } = assigned;
  const service = task.serviceAnnotations?.name ?? '';
  const isLive = task.desiredState < TaskState.SHUTDOWN && status.state <= TaskState.RUNNING;
  if (isLive && state.status === 'created')
    return refusal(
      `its task has yet to start it; "swarmctl why ${service}" says what it waits for`,
    );
  if (isLive && sidecarOf(container))
    return refusal('a sidecar starts only with its task; restart the container instead');
  return refusal(
    `its task has ended or is stopping; if "swarmctl service ps ${service}" lists no successor, ${remedy(task)}`,
  );
}

function remedy({ jobIteration, oneOff, serviceAnnotations }: Task): string {
  const { name = '', labels = {} } = serviceAnnotations ?? {};
  if (oneOff) return 'repeat "swarmctl stack run"';
  const service = subjectFrom({ name, labels, aliases: [] });
  const isJob = jobIteration && service.file?.step === undefined;
  return wording(isJob ? command('run-job', name) : { action: 'restart', service });
}
