// What an update changed, in a few words. Only counts, images and field names: other values may be secret.

import { comparisonKey } from '../../../common/workloads/spec-diff.ts';
import {
  type NodeSpec,
  NodeSpec_Availability,
  type ServiceSpec,
} from '../../../proto/gen/swarm/specs.ts';
import { NodeRole } from '../../../proto/gen/swarm/types.ts';
import { replicasOf } from './modes.ts';
import { containerOf } from './specs.ts';

/** `scale 2 → 5, image web:1 → web:2, env` */
export function serviceChanges(before: ServiceSpec | undefined, after: ServiceSpec): string {
  const [was, is] = [containerOf(before), containerOf(after)];
  const changes = [
    ...transition('scale', replicasOf(before), replicasOf(after)),
    ...imageChange(was?.image ?? '', is?.image ?? ''),
    ...(before?.task?.forceUpdate === after.task?.forceUpdate ? [] : ['restart']),
    ...changedFields(was, is, ['image', 'pullOptions']),
    ...changedFields(before?.task, after.task, ['runtime', 'forceUpdate']),
    ...changedFields(before?.annotations, after.annotations, []),
    ...changedFields(before, after, ['annotations', 'mode', 'task', 'update', 'rollback']),
    ...(isSame(before?.update, after.update) ? [] : ['update config']),
    ...(isSame(before?.rollback, after.rollback) ? [] : ['rollback config']),
  ];
  return [...new Set(changes)].join(', ');
}

/** `availability active → drain, labels` */
export function nodeChanges(before: NodeSpec | undefined, after: NodeSpec): string {
  const role = (spec?: NodeSpec) => spec && NodeRole[spec.desiredRole].toLowerCase();
  const availability = (spec?: NodeSpec) =>
    spec && NodeSpec_Availability[spec.availability].toLowerCase();
  return [
    ...transition('role', role(before), role(after)),
    ...transition('availability', availability(before), availability(after)),
    ...changedFields(before?.annotations, after.annotations, []),
  ].join(', ');
}

export function shortImage(image: string): string {
  return image.replace(/(@sha256:[0-9a-f]{12})[0-9a-f]+$/, '$1').replace(/(:[\w.-]+)@.*$/, '$1');
}

function imageChange(before: string, after: string): string[] {
  if (before === after) return [];
  const [from, to] = [shortImage(before), shortImage(after)];
  return from === to ? [`image ${to} (new digest)`] : transition('image', from, to);
}

function transition<T>(name: string, before: T, after: T): string[] {
  return before === after ? [] : [`${name} ${before} → ${after}`];
}

function changedFields<T extends object>(
  before: T | undefined,
  after: T | undefined,
  ignored: readonly (keyof T)[],
): string[] {
  const keys = Object.keys({ ...before, ...after }) as (keyof T & string)[];
  return keys
    .filter((key) => !ignored.includes(key) && !isSame(before?.[key], after?.[key]))
    .map((key) => key.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`));
}

/** Clients send back absent fields as empty ones, which is no change. */
function isSame(a: unknown, b: unknown): boolean {
  return a === b || comparisonKey(a) === comparisonKey(b);
}
