import { isDeepStrictEqual } from 'node:util';
import { type Commit, type StoreChange, stackState } from '../../../manager/index.ts';
import type { Node, Service } from '../../../proto/gen/swarm/objects.ts';
import type { Stack } from '../../../proto/gen/swarm/stacks.ts';
import { nodeWords } from '../convert/cluster/node.ts';
import { updateStateOf } from '../convert/services/service.ts';
import { backupEvents } from './backup-events.ts';
import type { ApiEvent, EventType } from './event-hub.ts';
import { moveEvents } from './move-events.ts';
import { policyEvents } from './policy-events.ts';
import { certificateEvents, routeConfigEvents } from './route-events.ts';
import { servicePolicyEvents } from './service-policy-events.ts';
import { taskEvents } from './task-events.ts';

const KINDS: Partial<Record<StoreChange['kind'], EventType>> = {
  service: 'service',
  stack: 'stack',
  node: 'node',
  network: 'network',
  secret: 'secret',
  config: 'config',
  user: 'user',
  backupTarget: 'backup-target',
};

type Attributes = Record<string, string>;

/**
 * What a commit is to users: one event for each object that was created, removed, or changed in a
 * way they can see. Bookkeeping, such as an allocated address, is none.
 */
export function clusterEvents(commit: Commit, now: number): ApiEvent[] {
  return commit.changes.flatMap((change): ApiEvent[] => {
    if (change.kind === 'move') return moveEvents(change, now);
    if (change.kind === 'backupRun') return backupEvents(change, now);
    if (change.kind === 'protection') return policyEvents(change, now);
    if (change.kind === 'task') return taskEvents(change, now);
    if (change.kind === 'certificate') return certificateEvents(change, now);
    if (change.kind === 'routeConfig') return routeConfigEvents(change, now);
    if (change.kind === 'service' && change.type === 'update')
      return [...servicePolicyEvents(change.old, change.object, now), ...objectEvents(change, now)];
    return objectEvents(change, now);
  });
}

function objectEvents(change: StoreChange, now: number): ApiEvent[] {
  const type = KINDS[change.kind];
  const changed = change.type === 'update' ? differences(change) : {};
  if (!type || !changed) return [];
  const { id, meta } = change.object;
  const time = change.type === 'create' ? meta?.createdAt : meta?.updatedAt;
  return [
    {
      type,
      action: change.type,
      id,
      attributes: { name: nameOf(change.object), ...changed },
      scope: 'swarm',
      timeMs: change.type === 'remove' ? now : (time?.getTime() ?? now),
    },
  ];
}

/** Undefined when there is nothing to tell. */
function differences(change: StoreChange & { type: 'update' }): Attributes | undefined {
  if (change.kind === 'service') return specDifferences(change, serviceWords);
  if (change.kind === 'stack') return stackDifferences(change.old, change.object);
  if (change.kind === 'user') return {};
  if (change.kind === 'node') return specDifferences(change, nodeWords);
  return isDeepStrictEqual(specOf(change.old), specOf(change.object)) ? undefined : {};
}

function specDifferences<T extends Service | Node>(
  { old, object }: { readonly old: T; readonly object: T },
  words: (object: T) => Attributes,
): Attributes | undefined {
  const attributes = pairs(words(old), words(object));
  const same = Object.keys(attributes).length === 0 && isDeepStrictEqual(old.spec, object.spec);
  return same ? undefined : attributes;
}

function serviceWords({ spec, ...service }: Service): Attributes {
  const { mode, task } = spec ?? {};
  return {
    ...(mode?.$case === 'replicated' ? { replicas: String(mode.replicated.replicas) } : {}),
    ...(task?.runtime?.$case === 'container' ? { image: task.runtime.container.image } : {}),
    stopped: String(service.stopped !== undefined),
    updatestate: updateStateOf({ spec, ...service }),
  };
}

function stackDifferences(old: Stack, stack: Stack): Attributes | undefined {
  const attributes = pairs(stackWords(old), stackWords(stack));
  return Object.keys(attributes).length > 0 ? attributes : undefined;
}

function stackWords(stack: Stack): Attributes {
  return { state: stackState(stack), revision: `${stack.revisions.at(-1)?.number ?? 0}` };
}

/** { 'x.old', 'x.new' } for every word that is not the same in both. */
function pairs(old: Attributes, current: Attributes): Attributes {
  const changed = Object.keys(current).filter((key) => old[key] !== current[key]);
  return Object.fromEntries(
    changed.flatMap((key) => [
      [`${key}.new`, current[key] ?? ''],
      [`${key}.old`, old[key] ?? ''],
    ]),
  );
}

function specOf(object: StoreChange['object']): unknown {
  return 'spec' in object ? object.spec : undefined;
}

function nameOf(object: StoreChange['object']): string {
  const hostname = 'description' in object ? object.description : undefined;
  const spec = 'spec' in object ? object.spec : undefined;
  const name = spec && 'annotations' in spec ? spec.annotations?.name : undefined;
  return name || (typeof hostname === 'object' ? hostname.hostname : '');
}
