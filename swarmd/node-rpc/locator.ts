import { SwarmError } from '../../common/base/errors.ts';
import type { ReadTx } from '../../manager/index.ts';
import type { Task } from '../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../proto/gen/swarm/types.ts';
import { notFound } from '../api/http/errors.ts';
import type { ClusterCall, NodeResponse, NodeResponses } from './cluster-call.ts';
import { choose, type Found, FULL_ID, readReference } from './names.ts';

const CACHE_MAX = 20_000;

/** Finds the node of a container or exec instance. */
export class Locator {
  /** By full ID; neither kind of object moves. The name is the last one seen. */
  readonly #places = new Map<string, { readonly nodeId: string; readonly name: string }>();

  /** Throws SWM_NOT_FOUND, and SWM_CONFLICT for a name that several nodes have. */
  async container(call: ClusterCall, text: string): Promise<Found> {
    const known = this.#known(call, text) ?? call.manager.readLocal((tx) => taskOf(tx, call, text));
    if (known) return known;
    if (FULL_ID.test(text)) {
      const answer = await call.find(`/containers/${text}/json`);
      if (answer) return this.#remember(foundIn(answer));
    }
    const { name, nodes } = readReference(text, call.nodes);
    const path = `/containers/${encodeURIComponent(name)}/json`;
    const answers = await findOnNodes(call, path, `No such container: ${text}`, nodes);
    return this.#remember(choose('container', name, answers.map(foundIn)) as Found);
  }

  async exec(call: ClusterCall, id: string): Promise<Found> {
    const known = this.#known(call, id);
    if (known) return known;
    const answer = await call.find(`/exec/${encodeURIComponent(id)}/json`);
    if (answer) return this.#remember({ node: answer.node, id, name: id });
    throw notFound(`No such exec instance: ${id}`);
  }

  #known({ nodes }: ClusterCall, id: string): Found | undefined {
    const place = this.#places.get(id);
    const node = place && nodes.find((one) => one.id === place.nodeId);
    return node && { node, id, name: place.name };
  }

  #remember(found: Found): Found {
    const [oldest] = this.#places.keys();
    if (this.#places.size >= CACHE_MAX && oldest !== undefined) this.#places.delete(oldest);
    this.#places.set(found.id, { nodeId: found.node.id, name: found.name });
    return found;
  }
}

/** The responses of the nodes that have the object at `path`. Throws if none has it. */
export async function findOnNodes(
  call: ClusterCall,
  path: string,
  notFoundMessage: string,
  nodes = call.nodes,
): Promise<[NodeResponse, ...NodeResponse[]]> {
  const responses = await call.askAll({ path }, nodes);
  const [first, ...others] = responses.answers.filter(({ status }) => status === 200);
  if (first) return [first, ...others];
  throw notFoundOnNodes(call, notFoundMessage, responses);
}

/**
 * The error for an object that no node returned, naming the unreachable nodes that may have it. It is not
 * "not found" if no node responded, nor for a removal, where `rm --force` would treat that as success.
 */
function notFoundOnNodes(
  { isRemoval }: ClusterCall,
  message: string,
  { answers, unreachable }: NodeResponses,
): SwarmError {
  const reasons = unreachable.map(({ reason }) => reason).join('; ');
  if (answers.length === 0) return new SwarmError('SWM_UNAVAILABLE', reasons);
  const unknown = unreachable.map(({ node, reason }) => `${node.name}, ${reason}`).join('; ');
  if (unreachable.length === 0) return notFound(message);
  if (!isRemoval) return notFound(`${message} (not searched: ${unknown})`);
  return new SwarmError(
    'SWM_UNAVAILABLE',
    `nothing was removed: no reachable node has it, and ${reasons}`,
    {
      hint: 'Try again when that node is back, or remove the node if it is gone for good.',
    },
  );
}

function foundIn({ node, json }: NodeResponse): Found {
  const { Id: id, Name } = json as { Id: string; Name: string };
  return { node, id, name: Name.replace(/^\//, '') };
}

/** Resolves `web.2`, or `web.NODE` for a global service, to the container of the slot's current task. */
function taskOf(tx: ReadTx, { nodes }: ClusterCall, text: string): Found | undefined {
  const [, name, place] = /^(.+)\.([^.]+)$/.exec(text) ?? [];
  const [service] = name ? tx.find('service', { name }) : [];
  if (!service) return undefined;
  const nodeOf = (nodeId: string) => nodes.find(({ id }) => id === nodeId);
  const slot = tx
    .find('task', { serviceId: service.id })
    .filter(({ slot: number, nodeId }) =>
      number ? String(number) === place : [nodeId, nodeOf(nodeId)?.name].includes(place),
    );
  const task = currentTask(slot, (nodeId) => nodeOf(nodeId)?.isUp ?? false);
  const [node, id] = [task && nodeOf(task.nodeId), task?.status?.container?.containerId];
  return node && id ? { node, id, name: text } : undefined;
}

/**
 * The task whose container a slot's name means. A lost node cannot report the end of its task, so a task
 * that was told to stop counts only while its node is up and the slot has not moved.
 */
export function currentTask(
  slot: readonly Task[],
  isUp: (nodeId: string) => boolean,
): Task | undefined {
  const wanted = slot.filter(({ desiredState }) => desiredState <= TaskState.COMPLETE);
  const stopping = slot.filter(
    ({ nodeId }) => isUp(nodeId) && wanted.every((next) => next.nodeId === nodeId),
  );
  const stableFirst = wanted.toSorted(
    (a, b) => Number(Boolean(a.canary)) - Number(Boolean(b.canary)),
  );
  const isIn = (state: TaskState) => (task: Task) =>
    task.status?.state === state && Boolean(task.status.container?.containerId);
  return (
    stableFirst.find(isIn(TaskState.RUNNING)) ??
    stopping.find(isIn(TaskState.RUNNING)) ??
    stableFirst.find(isIn(TaskState.STARTING))
  );
}
