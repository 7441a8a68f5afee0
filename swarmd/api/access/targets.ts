// Finds the object of a request, and with it the stack in which the caller needs its right.
import {
  latestVersion,
  type OwnedKind,
  owningStack,
  owningStackOfTask,
} from '../../../manager/index.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import { requireManager } from '../guards.ts';
import { lookUp } from '../lookup.ts';
import { findNetwork, knownNetworks } from '../networks/directory.ts';
import type { Access } from './access.ts';
import { taskOfContainer } from './container-task.ts';
import type { Operation } from './operation.ts';
import { findRemoved } from './removed-logs.ts';

export interface Target {
  /** Replaces the reference in the URL; absent where that is unambiguous. */
  readonly id?: string;
  readonly stack: string | undefined;
  /** The task of a container or exec. */
  readonly task?: Task | undefined;
  /** Why only an admin may touch it. */
  readonly restriction?: string | undefined;
}

const OUTSIDE_STACKS: Target = { stack: undefined };

/** Throws SWM_NOT_FOUND as the route would. */
export async function findTarget(access: Access, operation: Operation): Promise<Target> {
  const { type, ref, action } = operation;
  const { engines, request } = access;
  if (!operation.route.includes('{id}')) return OUTSIDE_STACKS;
  switch (type) {
    case 'stack':
      return { stack: ref };
    case 'job':
      return stored(access, 'service', ref);
    case 'service':
      return stored(access, type, ref).catch((error) => removed(access, operation, type, error));
    case 'secret':
    case 'config':
      return action.endsWith('.rotate') ? series(access, type, ref) : stored(access, type, ref);
    case 'task':
      return storedTask(access, ref).catch((error) => removed(access, operation, type, error));
    case 'network':
      return network(access, ref);
    case 'container':
      return container(access, ref);
    case 'exec': {
      const { containerId, isPrivileged } = await engines.exec(request, ref);
      const { stack, task } = await container(access, containerId);
      return { stack, task, restriction: isPrivileged ? 'it is privileged' : undefined };
    }
    default:
      return OUTSIDE_STACKS;
  }
}

function stored({ node }: Access, kind: OwnedKind, ref: string): Promise<Target> {
  return requireManager(node).read((tx) => {
    const object = lookUp(tx, kind, ref);
    return { id: object.id, stack: owningStack(kind, object) };
  });
}

function series({ node }: Access, kind: 'secret' | 'config', ref: string): Promise<Target> {
  return requireManager(node).read((tx) => {
    const latest = latestVersion(tx, kind, ref);
    return { id: latest.id, stack: owningStack('config', latest) };
  });
}

function storedTask({ node }: Access, ref: string): Promise<Target> {
  return requireManager(node).read((tx) => {
    const task = lookUp(tx, 'task', ref);
    return { id: task.id, stack: owningStackOfTask(tx, task) };
  });
}

/** The logs of a service or task outlive it. */
async function removed(
  { caller, node }: Access,
  { ref, right }: Operation,
  kind: 'service' | 'task',
  error: unknown,
): Promise<Target> {
  if (right !== 'logs') throw error;
  const { signal } = new AbortController();
  const { id, stack } = await findRemoved(
    requireManager(node),
    { kind, ref, caller, signal },
    error,
  );
  return { id, stack };
}

async function network(access: Access, ref: string): Promise<Target> {
  const { id, scope } = findNetwork(await knownNetworks(access.node), ref);
  if (scope === 'swarm') return stored(access, 'network', id);
  return { id, stack: undefined, restriction: 'it belongs to the nodes' };
}

async function container({ engines, node, request }: Access, ref: string): Promise<Target> {
  const found = await engines.container(request, ref);
  const task = node.manager?.readLocal((tx) => taskOfContainer(tx, found));
  const stack = task && node.manager?.readLocal((tx) => owningStackOfTask(tx, task));
  return { id: found.id, stack, task };
}
