import {
  explainPlacement,
  isDirty,
  isOnProbation,
  type ManagerApi,
  type ReadTx,
  taskName,
} from '../../../../manager/index.ts';
import type { Task } from '../../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../../proto/gen/swarm/types.ts';
import type { RouteGroup } from '../../components.ts';
import {
  rejectionToApi,
  taskListConverter,
  taskStates,
  taskToApi,
} from '../../convert/services/task.ts';
import { runtimeOf } from '../../convert/services/task-spec-to-api.ts';
import { requireManager } from '../../guards.ts';
import { Filters } from '../../http/filters.ts';
import { memoized, sendList } from '../../http/json-list.ts';
import type { ById } from '../../http/params.ts';
import { lookUp } from '../../lookup.ts';

const FILTERS = [
  '_up-to-date',
  'desired-state',
  'id',
  'label',
  'name',
  'node',
  'runtime',
  'service',
];

/** A longer list would overflow the cache: no hits, and its JSON would survive into the old generation. */
const MEMOIZED_TASKS_MAX = 4_000;

const WORDS = { 'desired-state': taskStates.all };

export const taskRoutes: RouteGroup = (app, components) => {
  const { node } = components;
  const listed = memoized(taskToApi);

  app.get('/tasks', async (request, reply) => {
    const filters = new Filters(request, FILTERS, WORDS);
    const manager = requireManager(node);
    const tasks = await manager.read((tx) => candidates(tx, filters));
    const convert = tasks.length > MEMOIZED_TASKS_MAX ? taskListConverter() : listed;
    const shown = (task: Task) =>
      filters.boolean('_up-to-date') ? manager.readLocal((tx) => asProgress(tx, task)) : task;
    return sendList(reply, components, tasks, (task) =>
      matches(manager, filters, task) ? convert(shown(task)) : undefined,
    );
  });

  app.get<ById>('/tasks/:id', async (request) => {
    const manager = requireManager(node);
    return taskToApi(await manager.read((tx) => lookUp(tx, 'task', request.params.id)));
  });

  // Not of Docker's API: why no node takes a task now, or what speaks against the other nodes.
  app.get<ById>('/tasks/:id/placement', async (request) => {
    const { summary, rejections } = await requireManager(node).read((tx) =>
      explainPlacement(tx, lookUp(tx, 'task', request.params.id)),
    );
    return { Summary: summary, Rejections: rejections.map(rejectionToApi) };
  });
};

/** The tasks of the services and on the nodes that are asked for. */
function candidates(tx: ReadTx, filters: Filters): Task[] {
  const services = idsOf(tx, 'service', filters);
  const nodes = idsOf(tx, 'node', filters);
  if (services) {
    const tasks = services.flatMap((serviceId) => tx.find('task', { serviceId }));
    return nodes ? tasks.filter(({ nodeId }) => nodes.includes(nodeId)) : tasks;
  }
  if (nodes) return nodes.flatMap((nodeId) => tx.find('task', { nodeId }));
  return [...tx.all('task')];
}

/** `service` and `node` name objects: ids, names or prefixes. Throws SWM_NOT_FOUND. */
function idsOf(tx: ReadTx, kind: 'service' | 'node', filters: Filters) {
  if (!filters.has(kind)) return undefined;
  return filters.values(kind).map((ref) => lookUp(tx, kind, ref).id);
}

function matches(manager: ManagerApi, filters: Filters, task: Task): boolean {
  const runtime = runtimeOf(task.spec);
  // Attachments of standalone containers are tasks too, but nobody's who lists tasks.
  const asked = filters.has('runtime') || filters.has('id');
  const upToDate = filters.boolean('_up-to-date');
  return (
    (asked || runtime !== 'attachment') &&
    filters.is('runtime', runtime) &&
    filters.prefix('id', task.id) &&
    filters.prefix('name', taskName(task)) &&
    filters.swarmLabels('label', task.serviceAnnotations?.labels ?? {}) &&
    filters.is('desired-state', taskStates.toWord(task.desiredState)) &&
    (!upToDate || manager.readLocal((tx) => isUpToDate(tx, task)))
  );
}

function isUpToDate(tx: ReadTx, task: Task): boolean {
  // The Docker CLI would count a canary's tasks, and report success before the verdict.
  if (task.canary) return false;
  const service = tx.get('service', task.serviceId);
  return service !== undefined && !isDirty(service, task, tx.get('node', task.nodeId));
}

/** Likewise for a task on probation. It is not left out: a global service without tasks counts as converged. */
function asProgress(tx: ReadTx, task: Task): Task {
  const service = tx.get('service', task.serviceId);
  if (!service || !task.status || !isOnProbation(service, task)) return task;
  return { ...task, status: { ...task.status, state: TaskState.STARTING } };
}
