import type { Advice } from '../../../../common/api/health/remedies.ts';
import { isIngressPort } from '../../../../common/edge/published-ports.ts';
import { routedPortsOf } from '../../../../common/edge/routed-ports.ts';
import { advise } from '../../../../common/remedies/advise.ts';
import { settingName } from '../../../../common/remedies/settings.ts';
import type { Subject } from '../../../../common/remedies/subject.ts';
import { targetOf, watchedPorts } from '../../../../common/workloads/tasks/listening.ts';
import type { Service, Task } from '../../../../proto/gen/swarm/objects.ts';
import type { ListenStatus } from '../../../../proto/gen/swarm/types.ts';
import { anyPortStatusOf, listenStatusOf } from '../../../model/listen-wait.ts';
import { hasRestrictedPort } from '../../../model/networks/allow-lists.ts';
import { routedPortRemedy } from '../../../model/routes/port-remedy.ts';
import { partialPortOf } from '../../../model/serving.ts';
import { operation, raise, remedySubject } from '../../../model/specs/remedy-subject.ts';
import { serviceRef } from '../describe.ts';

/** What to do about a port that the task has never opened. */
export function portAdvice(task: Task, service: Service): Advice {
  const { name } = serviceRef(service);
  const anyPort = anyPortStatusOf(task);
  if (anyPort) {
    const fix = anyPort.loopback.length
      ? 'Configure the server to listen on 0.0.0.0 or [::]: other services do not reach loopback.'
      : `Look for the cause in "swarmctl service logs ${name}".`;
    return { advice: `${fix} If nothing connects to it, this warning ends with its next release.` };
  }
  const status = listenStatusOf(task);
  const routed = closedRoutedPort(task);
  const remedy =
    status &&
    (routed
      ? routedPortRemedy(service, routed, status)
      : publishedPortRemedy(task, service, status));
  return (
    remedy ??
    advise`If the server is not just slow to start, look for the cause in "swarmctl service logs ${name}".`
  );
}

/** What to do about a port that is bound on only some networks. */
export function partialPortAdvice(task: Task, service: Service): Advice {
  const fix = 'Configure the server to listen on 0.0.0.0 or [::].';
  if (partialPortOf(task)?.isIngressAddress)
    return advise`${fix} If it binds its hostname and was started before release 0.5.0, a restart is enough: ${operation('restart', service)}.`;
  return advise`${fix} If it binds $HOSTNAME, as Next.js does, set the variable HOSTNAME=0.0.0.0. Remove a network that it does not need from ${settingName(remedySubject(service), 'networks')}.`;
}

/** Unlike a published port, a routed one is never a spare. */
export function closedRoutedPort(task: Task): number | undefined {
  const closed = listenStatusOf(task)?.closed ?? [];
  return routedPortsOf(task.endpoint?.spec).find((port) => closed.includes(`${port}/tcp`));
}

function publishedPortRemedy(
  task: Task,
  service: Service,
  status: ListenStatus,
): Advice | undefined {
  if (status.loopback.length) {
    return advise`Configure the server to listen on 0.0.0.0 or [::]: a published port does not reach loopback.`;
  }
  const [closed] = status.closed;
  return closed ? portChange(task, remedySubject(service), status, closed) : undefined;
}

/** The same for a task that an update or a move waits for. */
export function awaitedPortAdvice(task: Task, service: Service): Advice {
  return advise`${portAdvice(task, service)} If it only needs longer, ${raise(service, 'listen-timeout')}; with 0, new tasks start without a wait.`;
}

function portChange(
  task: Task,
  service: Subject,
  { open, unpublished }: ListenStatus,
  closed: string,
): Advice | undefined {
  // Beside a working port, another listener is more likely an admin port, which must stay private.
  if (task.endpoint?.spec?.ports.some((port) => open.includes(targetOf(port))))
    return advise`If ${closed} is not needed, unpublish it: ${{ action: 'unpublish', service, port: closed }}.`;
  const isSameNumber = (port: string) => Number.parseInt(port, 10) === Number.parseInt(closed, 10);
  const found = unpublished.find(isSameNumber) ?? open[0] ?? unpublished[0];
  if (!found) return undefined;
  const goal = `If ${found} is the port for clients, publish it instead of ${closed}`;
  const ports = watchedPorts(task.endpoint?.spec).filter((port) => targetOf(port) === closed);
  // A command without these options would publish the port more widely, or differently.
  const hasOptions =
    hasRestrictedPort(task) ||
    ports.some((port) => port.on?.names.length || port.preferLocal || port.proxyProtocol);
  if (hasOptions && !service.file) return advise`${goal}.`;
  const entries = ports.map((port) => ({
    published: port.publishedPort,
    isHostMode: !isIngressPort(port),
  }));
  return advise`${goal}: ${{ action: 'republish', service, port: closed, to: found, entries }}.`;
}
