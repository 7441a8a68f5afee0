// Which ports a service may start to publish. The allocator refuses those that cannot work.
import { forbidden, type SwarmError } from '../../../common/base/errors.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import { bindTargetsOf, isIngressPort, portText } from '../../../common/edge/published-ports.ts';
import { inRanges, type PortRange } from '../../../common/net/port-ranges.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { PortConfig } from '../../../proto/gen/swarm/types.ts';
import { reservedPorts } from '../../model/networks/reserved-ports.ts';
import { owningStack } from '../../model/owners.ts';
import { nameOf } from '../../model/specs/specs.ts';
import {
  assignedPorts,
  describeRanges,
  publishedRanges,
  rangesOf,
  stackWithPort,
} from '../../model/stack-limits/port-ranges.ts';
import { ownedServices } from '../../model/stack-limits/use.ts';
import { mayBeRunning } from '../../model/tasks/tasks.ts';
import type { ReadTx } from '../../store/types.ts';

const OTHER_PORT = 'Publish another port.';

/** `held` ports are exempt. `callerStacks` is empty unless the caller is limited to stacks. */
export function portRefusal(
  tx: ReadTx,
  service: Service,
  held: readonly PortConfig[],
  callerStacks: readonly string[],
): SwarmError | undefined {
  const heldByKey = groupBy(held, heldPortKey);
  const changed = (service.spec?.endpoint?.ports ?? [])
    // The allocator chooses the dynamic ingress ports by the same rules.
    .filter((port) => port.publishedPort !== 0 || !isIngressPort(port))
    .filter((port) => !heldByKey.get(heldPortKey(port))?.some((old) => covers(old, port)));
  if (changed.length === 0) return undefined;
  const added = changed.filter((port) => !heldByKey.has(heldPortKey(port)));
  const stack = owningStack('service', service) ?? '';
  const ranges = rangesOf(tx, stack);
  const refusal = reservedPort(tx, changed) ?? (ranges && outsideRanges(tx, stack, ranges, added));
  if (refusal || callerStacks.length === 0) return refusal;
  return foreignRange(tx, added, callerStacks) ?? foreignPort(tx, service, changed, callerStacks);
}

/** A host-mode port without a number goes by its target. */
export function heldPortKey({ protocol, publishedPort, targetPort }: PortConfig): string {
  return `${protocol}/${publishedPort || `:${targetPort}`}`;
}

/** `port` gets no traffic that `old` did not get. */
function covers(old: PortConfig, port: PortConfig): boolean {
  if (isIngressPort(port) && !isIngressPort(old)) return false;
  const targets = bindTargetsOf(old);
  return !targets || (bindTargetsOf(port)?.every((target) => targets.includes(target)) ?? false);
}

function reservedPort(tx: ReadTx, ports: readonly PortConfig[]): SwarmError | undefined {
  const listenerOn = reservedPorts(tx);
  const port = ports.find(listenerOn);
  return (
    port && forbidden(`port ${portText(port)} is reserved for ${listenerOn(port)}`, OTHER_PORT)
  );
}

function outsideRanges(
  tx: ReadTx,
  stack: string,
  ranges: readonly PortRange[],
  ports: readonly PortConfig[],
): SwarmError | undefined {
  const port = ports.find(({ publishedPort }) => !inRanges(ranges, publishedPort));
  if (!port) return undefined;
  const used = describeRanges(publishedRanges(ownedServices(tx, stack)));
  const subject = port.publishedPort
    ? `port ${portText(port)} is`
    : `the host-mode port that a node chooses for target ${port.targetPort} may be`;
  return forbidden(
    `${subject} outside the port limit of stack ${stack} (allowed: ${describeRanges(ranges)}; in use: ${used})`,
    `Publish an allowed port, or have an admin run "swarmctl stack limits set ${stack} --ports".`,
  );
}

function foreignRange(
  tx: ReadTx,
  ports: readonly PortConfig[],
  callerStacks: readonly string[],
): SwarmError | undefined {
  const isAssigned = assignedPorts(tx);
  const own = callerStacks.flatMap((stack) => rangesOf(tx, stack) ?? []);
  const port = ports.find(
    ({ publishedPort }) => isAssigned(publishedPort) && !inRanges(own, publishedPort),
  );
  if (!port) return undefined;
  const stack = stackWithPort(tx, port.publishedPort);
  const ranges = describeRanges(rangesOf(tx, stack) ?? []);
  return forbidden(`port ${portText(port)} is reserved for stack ${stack} (${ranges})`, OTHER_PORT);
}

/** In host mode or on another address the port would work, but displace the other stack's tasks or clients. */
function foreignPort(
  tx: ReadTx,
  { id }: Service,
  ports: readonly PortConfig[],
  callerStacks: readonly string[],
): SwarmError | undefined {
  const isForeign = (one: Service) =>
    one.id !== id && !callerStacks.includes(owningStack('service', one) ?? '');
  const chosen = nodeChosenPorts(tx, isForeign);
  for (const port of ports) {
    const users = tx.find('service', {
      publishedPort: { protocol: port.protocol, port: port.publishedPort },
    });
    const other = users.find(isForeign) ?? chosen.get(portText(port));
    if (!other) continue;
    const message = `port ${portText(port)} is already in use by service ${nameOf(other.spec)}, which has another owner`;
    return forbidden(message, OTHER_PORT);
  }
  return undefined;
}

/** Host-mode ports without a number get one from their node, which only the task's status has. */
function nodeChosenPorts(
  tx: ReadTx,
  includes: (service: Service) => boolean,
): Map<string, Service> {
  const chosen = new Map<string, Service>();
  for (const service of tx.all('service')) {
    if (!service.endpoint?.ports.some(({ publishedPort }) => !publishedPort) || !includes(service))
      continue;
    const tasks = tx.find('task', { serviceId: service.id }).filter(mayBeRunning);
    for (const port of tasks.flatMap(({ status }) => status?.portStatus?.ports ?? []))
      if (port.publishedPort) chosen.set(portText(port), service);
  }
  return chosen;
}
