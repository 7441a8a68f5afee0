import { isIngressPort } from '../../../../common/edge/published-ports.ts';
import { routedPortsOf } from '../../../../common/edge/routed-ports.ts';
import { targetOf, watchedPorts } from '../../../../common/workloads/tasks/listening.ts';
import type { Service, Task } from '../../../../proto/gen/swarm/objects.ts';
import type { ListenStatus, PortConfig } from '../../../../proto/gen/swarm/types.ts';
import { listenStatusOf } from '../../../model/listen-wait.ts';
import { hasRestrictedPort } from '../../../model/networks/allow-lists.ts';
import { routedPortRemedy } from '../../../model/routes/port-remedy.ts';
import { stackOf } from '../../../store/index-keys.ts';
import { timeoutSetting } from '../../../workloads/services/release-advice.ts';
import { serviceRef, updateCommand } from '../describe.ts';

/** What to do about a routed or published port that the task has never opened. */
export function portAdvice(task: Task, service: Service): string {
  const { name } = serviceRef(service);
  const status = listenStatusOf(task);
  const routed = closedRoutedPort(task);
  const remedy =
    status &&
    (routed ? routedPortRemedy(service, routed, status) : publishedPortRemedy(task, name, status));
  return (
    remedy ??
    `If the server is not just slow to start, look for the cause in "swarmctl service logs ${name}".`
  );
}

/** Unlike a published port, a routed one is never a spare. */
export function closedRoutedPort(task: Task): number | undefined {
  const closed = listenStatusOf(task)?.closed ?? [];
  return routedPortsOf(task.endpoint?.spec).find((port) => closed.includes(`${port}/tcp`));
}

function publishedPortRemedy(
  task: Task,
  service: string,
  status: ListenStatus,
): string | undefined {
  if (status.loopback.length) {
    return 'Configure the server to listen on 0.0.0.0 or [::]: a published port does not reach loopback.';
  }
  const [closed] = status.closed;
  const change = closed && portChange(task, status, closed);
  if (!change) return undefined;
  if (!change.flags) return `${change.goal}.`;
  const file = stackOf('task', task) ? ' Make the same change in the Compose file.' : '';
  return `${change.goal}: ${updateCommand(service, change.flags)}.${file}`;
}

/** The same for a task that an update or a move waits for. */
export function awaitedPortAdvice(task: Task, service: Service): string {
  return `${portAdvice(task, service)} If it only needs longer, raise ${timeoutSetting(service, 'listen')}; with 0, new tasks start without a wait.`;
}

function portChange(
  task: Task,
  { open, unpublished }: ListenStatus,
  closed: string,
): { goal: string; flags?: string } | undefined {
  const removal = `--publish-rm ${closed}`;
  // Beside a working port, another listener is more likely an admin port, which must stay private.
  if (task.endpoint?.spec?.ports.some((port) => open.includes(targetOf(port))))
    return { goal: `If ${closed} is not needed, unpublish it`, flags: removal };
  const isSameNumber = (port: string) => Number.parseInt(port, 10) === Number.parseInt(closed, 10);
  const found = unpublished.find(isSameNumber) ?? open[0] ?? unpublished[0];
  if (!found) return undefined;
  const goal = `If ${found} is the port for clients, publish it instead of ${closed}`;
  const ports = watchedPorts(task.endpoint?.spec).filter((port) => targetOf(port) === closed);
  // A command without these options would publish the port more widely, or differently.
  if (
    hasRestrictedPort(task) ||
    ports.some((port) => port.on?.names.length || port.preferLocal || port.proxyProtocol)
  )
    return { goal };
  return { goal, flags: [removal, ...ports.map((port) => publishFlag(port, found))].join(' ') };
}

function publishFlag(port: PortConfig, target: string): string {
  const [number, protocol] = target.split('/');
  const fields = [
    port.publishedPort !== 0 && `published=${port.publishedPort}`,
    `target=${number}`,
    protocol !== 'tcp' && `protocol=${protocol}`,
    !isIngressPort(port) && 'mode=host',
  ];
  return `--publish-add ${fields.filter(Boolean).join(',')}`;
}
