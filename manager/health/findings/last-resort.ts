// Remedies that give up a node or its data. Most nodes that are down are only rebooting.

import type { Node, Task } from '../../../proto/gen/swarm/objects.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { isDown } from '../../model/nodes/nodes.ts';
import { NODE_LOST_MS } from '../../model/thresholds.ts';
import { volumeAffinity } from '../../workloads/scheduler/volume-affinity.ts';
import type { Context } from './context.ts';

/** The sentence that follows the harmless remedy for a node that is down. */
export function lastResort(node: Node, now: number, remedy: string): string {
  const downMs = Math.abs(now - (node.status?.since?.getTime() ?? 0));
  return downMs >= NODE_LOST_MS
    ? `If it is gone for good, ${remedy}.`
    : `Once it has been down for ${NODE_LOST_MS / 60_000} minutes, "swarmctl why" also shows how to go on without it.`;
}

/** Adds the last resort to `advice` if the task waits for data on a node that is down. */
export function withRelease({ tx, now }: Context, task: Task, advice: string): string {
  const { obstacle, pins } = volumeAffinity(tx, task);
  const node = obstacle ? undefined : pins.find((pin) => pin.node && isDown(pin.node))?.node;
  if (!node) return advice;
  const copies = pins
    .filter(({ nodeId }) => nodeId === node.id)
    .map(({ volume }) => `${nodeName(tx, node.id)}/${volume}`);
  return `${advice} ${lastResort(node, now, releaseRemedy(copies))}`;
}

export function releaseRemedy(copies: readonly string[]): string {
  return `give up the data with "swarmctl volume release ${copies.join(' ')}"`;
}
