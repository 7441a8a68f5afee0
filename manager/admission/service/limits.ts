import { hasAllowList } from '../../../common/edge/allow-lists.ts';
import { isIngressPort, toGossipPort } from '../../../common/edge/published-ports.ts';
import { CLUSTER_LIMITS as LIMITS } from '../../../common/limits/cluster.ts';
import { ENGINE_LIMITS } from '../../../common/limits/engine.ts';
import { ROUTE_LIMITS } from '../../../common/limits/routes.ts';
import { ServiceGrant } from '../../../proto/gen/swarm/gossip.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import type { PortConfig } from '../../../proto/gen/swarm/types.ts';
import { toRestrictedPorts } from '../../model/networks/restricted-ports.ts';
import { filesIn } from '../../model/specs/specs.ts';
import { footprintOf } from '../../store/encoding/footprint.ts';
import { fileBytes, serviceSpecBytes } from '../../store/encoding/sizes.ts';
import { addTotals, totalsOf } from '../../store/service-totals.ts';
import type { ReadTx, ServiceTotals } from '../../store/types.ts';
import { type FieldLimits, fieldsOver, sizeOver } from '../field-limits.ts';
import { amountOver, headroomOf, type Violations } from '../violations.ts';

const FIELDS: FieldLimits = {
  replicas: LIMITS.replicas,
  maxConcurrent: LIMITS.jobTasks,
  totalCompletions: LIMITS.jobTasks,
  maxAttempts: LIMITS.restartAttempts,
  ports: LIMITS.ports,
  names: LIMITS.portAddresses,
  cidrs: ROUTE_LIMITS.ranges,
  networks: LIMITS.serviceNetworks,
  aliases: LIMITS.serviceAliases,
  mounts: LIMITS.mounts,
  secrets: LIMITS.fileReferences,
  configs: LIMITS.fileReferences,
  constraints: LIMITS.constraints,
  platforms: LIMITS.constraints,
  preferences: LIMITS.preferences,
  generic: LIMITS.genericResources,
  'constraints[]': LIMITS.expression,
  spreadDescriptor: LIMITS.expression,
  hostname: LIMITS.expression,
  'env[]': ENGINE_LIMITS.argument,
  'args[]': ENGINE_LIMITS.argument,
  'command[]': ENGINE_LIMITS.argument,
};

/** The limits that can be checked on the spec alone. */
export function* specOverLimits(spec: ServiceSpec): Violations {
  yield* fieldsOver(spec, FIELDS);
  const ingress = spec.endpoint?.ports.filter(isIngressPort) ?? [];
  yield* amountOver(LIMITS.ingressPorts, 'EndpointSpec.Ports', ingress.length);
  yield* sizeOver(LIMITS.serviceSpecBytes, 'ServiceSpec', spec, serviceSpecBytes(spec));
  if (ingress.length === 0) return;
  yield* amountOver(LIMITS.ingressPortRanges, 'EndpointSpec.Ports', countRanges(ingress));
  // Each task announces all of them in one gossip entry, and nodes drop entries over 64 KiB.
  const grant = {
    ...ServiceGrant.fromPartial({}),
    ingressPorts: ingress.filter((port) => !hasAllowList(port)).map(toGossipPort),
    restrictedPorts: toRestrictedPorts(ingress),
  };
  yield* amountOver(LIMITS.ingressPortBytes, 'EndpointSpec.Ports', ServiceGrant.encode(grant).len);
}

/** The limits on products: of tasks and their size, and of secrets and theirs. Networks are named by id. */
export function* footprintOverLimits(tx: ReadTx, spec: ServiceSpec): Violations {
  const { tasks, bytesPerTask } = footprintOf(tx, spec);
  yield* amountOver(LIMITS.taskBytes, 'TaskTemplate', bytesPerTask, headroomOf(bytesPerTask));
  const bytes = tasks * bytesPerTask;
  const product = `Mode (${tasks} tasks of ${bytesPerTask} bytes)`;
  yield* amountOver(LIMITS.serviceTaskBytes, product, bytes, headroomOf(bytes));
  const files = 'TaskTemplate.ContainerSpec.Secrets and Configs';
  yield* amountOver(LIMITS.serviceFileBytes, files, referencedBytes(tx, spec));
}

/** The limits on all services together, with `spec` as the spec of service `id`. */
export function* totalsOverLimits(tx: ReadTx, id: string, spec: ServiceSpec): Violations {
  const stored = tx.get('service', id);
  const own = totalsOf(tx, spec);
  const total = addTotals(addTotals(tx.serviceTotals(), own), totalsOf(tx, stored?.spec), -1);
  const nodes = tx.count('node');
  const bytesOf = (one: ServiceTotals) => one.taskBytes + nodes * one.taskBytesPerNode;
  const field = (name: string) => `${name}, with the other services`;
  const { specBytes, ports } = total;
  const services = tx.count('service') + (stored ? 0 : 1);
  const tasks = total.tasks + nodes * total.tasksPerNode;
  yield* amountOver(LIMITS.services, 'Services', services);
  yield* amountOver(LIMITS.totalTasks, field('Mode'), tasks);
  yield* amountOver(LIMITS.totalTaskBytes, field('Mode'), bytesOf(total), headroomOf(bytesOf(own)));
  const specs = field('ServiceSpec');
  yield* amountOver(LIMITS.totalSpecBytes, specs, specBytes, headroomOf(own.specBytes));
  yield* amountOver(LIMITS.totalPorts, field('EndpointSpec.Ports'), ports);
  yield* amountOver(ROUTE_LIMITS.total, field('Routes'), total.routes);
}

/** The ports that the swarm chooses count as one range. */
function countRanges(ports: readonly PortConfig[]): number {
  const keys = new Set(
    ports.map(({ protocol, publishedPort }) => protocol * 2 ** 32 + publishedPort),
  );
  return [...keys].filter((key) => !keys.has(key - 1)).length;
}

function referencedBytes(tx: ReadTx, spec: ServiceSpec): number {
  const { secrets, configs } = filesIn(spec.task);
  const files = new Set([
    ...secrets.map(({ secretId }) => tx.get('secret', secretId)?.spec),
    ...configs.map(({ configId }) => tx.get('config', configId)?.spec),
  ]);
  return [...files].reduce((sum, file) => sum + fileBytes(file), 0);
}
