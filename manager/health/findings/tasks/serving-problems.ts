import type { Advice } from '../../../../common/api/health/remedies.ts';
import { advise } from '../../../../common/remedies/advise.ts';
import { listeningText } from '../../../../common/workloads/tasks/listening.ts';
import type { Service } from '../../../../proto/gen/swarm/objects.ts';
import { listenStatusOf } from '../../../model/listen-wait.ts';
import {
  type Fault,
  faultText,
  partialPortOf,
  type Serving,
  servingOf,
} from '../../../model/serving.ts';
import { operation } from '../../../model/specs/remedy-subject.ts';
import { subjectOf } from '../../../model/tasks/reason.ts';
import type { Context } from '../context.ts';
import { overlayAdvice } from '../nodes/overlay-findings.ts';
import { closedRoutedPort, partialPortAdvice, portAdvice } from './port-advice.ts';
import type { SlotProblem } from './slot-problem.ts';

/** The tasks that run, and do not answer where they should. */
export function servingProblems(
  context: Context,
  service: Service,
  serving: Serving = servingOf(context.tx, service),
): SlotProblem[] {
  return serving.faults.map((fault) => {
    const { kind, task } = fault;
    const status = (kind === 'not-listening' || kind === 'port-closed') && listenStatusOf(task);
    const partial = kind === 'partly-listening' && partialPortOf(task);
    return {
      ...fault,
      severity:
        partial || (serving.tasks.has(task) && !closedRoutedPort(task)) ? 'warning' : 'error',
      since:
        status || partial || kind === 'not-listening' ? (task.meta?.updatedAt?.getTime() ?? 0) : 0,
      text: `running, but ${faultText(fault)}${status ? `; ${listeningText(status)}` : ''}`,
      details: partial ? [`The server is bound to ${partial.address}.`] : [],
      ...adviceFor(context, fault, service),
    };
  });
}

function adviceFor({ tx }: Context, { kind, task }: Fault, service: Service): Advice {
  const restart = operation('restart', service);
  switch (kind) {
    case 'not-listening':
      return portAdvice(task, service);
    case 'partly-listening':
      return partialPortAdvice(task, service);
    case 'port-closed':
      return advise`Restart the service: ${restart}. With a health check, that is automatic.`;
    case 'task-paused':
      return advise`Restart the service with ${restart}, or run "swarmctl unpause ${subjectOf(task) || task.status?.container?.containerId.slice(0, 12)}" on that node.`;
    case 'overlay-unreachable':
      return { advice: overlayAdvice(tx) };
    case 'conntrack-full':
      return advise`Raise the sysctl net.netfilter.nf_conntrack_max on that node.`;
  }
}
