import type { CommandRemedy } from '../../../common/remedies/remedy.ts';
import type { Node, Task, VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import type { VolumeGroup } from '../../../proto/gen/swarm/volumes.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { satisfies, unmatchedConstraint } from '../../model/nodes/satisfies.ts';
import { jobObstacle } from '../../model/services/job-exclusion.ts';
import {
  copyState,
  currentCopyOf,
  isOnLostNode,
  narrow,
  wasReleased,
} from '../../model/volumes/copy-state.ts';
import { mountsData, volumeNames } from '../../model/volumes/holds.ts';
import { locateVolumes, mayRunAt } from '../../model/volumes/locate-volume.ts';
import { lostDataObstacle } from '../../model/volumes/lost-data.ts';
import type { DataObstacle } from '../../model/volumes/obstacles.ts';
import { earlierCopyRemedy, recoveryRemedy } from '../../model/volumes/obstacles.ts';
import { type NodeRefusal, ownerRefusal } from '../../model/volumes/permits.ts';
import { awaitingRestore, lostCopyOfTask, restoresOfTask } from '../../model/volumes/restores.ts';
import type { ReadTx } from '../../store/types.ts';

/** A copy of a volume, with its node. */
export interface Pin {
  readonly volume: string;
  readonly nodeId: string;
  readonly nodeName: string;
  /** Undefined once it is removed. */
  readonly node: Node | undefined;
  /** The remedy if the node is lost. */
  readonly recovery?: CommandRemedy | undefined;
  /** No node that is up has the current copy. */
  readonly isLastCopy?: boolean;
}

/** A volume that restricts a task to some nodes. */
export interface Choice {
  readonly volume: string;
  readonly nodeIds: ReadonlySet<string>;
}

/** Where a task's local volumes want it to run. */
export interface VolumeAffinity {
  /** Each restricts it to one node. */
  readonly pins: readonly Pin[];
  readonly choices: readonly Choice[];
  /** Copies that nothing may mount, which rule out their nodes. */
  readonly stale: readonly Pin[];
  /** The ids of the nodes to try first. */
  readonly preferred: readonly string[];
  /** Why it can run nowhere, as "problem: remedy". */
  readonly obstacle?: string | undefined;
  /** `obstacle` with its remedies, if it is about the state of a copy. */
  readonly cause?: DataObstacle | undefined;
  /** A constraint matches no node, so moving or releasing the data would not help. */
  readonly fitsNoNode?: boolean;
  /** Rules out the nodes where a volume has another owner. */
  readonly refusalOn?: NodeRefusal | undefined;
}

export const NO_AFFINITY: VolumeAffinity = { pins: [], choices: [], stale: [], preferred: [] };

export function volumeAffinity(tx: ReadTx, task: Task): VolumeAffinity {
  if (!mountsData(tx, task)) return NO_AFFINITY;
  const located = locateVolumes(tx, task);
  const pinned: VolumeClaim[] = [];
  const restores = restoresOfTask(tx, task);
  const choices: Choice[] = restores.map(({ volume, copies }) => ({
    volume,
    nodeIds: new Set(copies.map(nodeOf)),
  }));
  let obstacle = restores
    .filter(({ copies }) => copies.length === 0)
    .map(awaitingRestore)
    .at(0);
  const lost = lostCopyOfTask(tx, task);
  let cause = lost && lostDataObstacle(tx, lost);
  for (const { volume, location } of located) {
    const { kind, copies } = location;
    if (kind === 'blocked') cause ??= location.reason;
    if (kind === 'new' || kind === 'near') continue;
    if (copies.length === 1) pinned.push(...copies);
    else choices.push({ volume: volume.name, nodeIds: new Set(copies.map(nodeOf)) });
  }
  obstacle ??= cause?.text;
  const created = located.find((one) => one.volume.policy === 'pin' && one.location.kind === 'new');
  const group = created && tx.get('service', task.serviceId)?.volumeDefaults?.group;
  if (created && group && pinned.length + choices.length === 0) {
    const anchor = groupAnchor(tx, task, group);
    if (anchor) pinned.push(anchor);
    else choices.push(...groupChoice(tx, task, group, created.volume.name));
  }
  const refusalOn = ownerRefusal(tx, task);
  obstacle ??= pinned.map(({ nodeId }) => refusalOn?.(nodeId)).find(Boolean);
  obstacle ??= jobObstacle(tx, task);
  const found = located.filter(({ location }) => location.kind !== 'new');
  const own = found.filter(({ volume }) => volume.claim);
  return {
    pins: pinned.map((claim) => pinOf(tx, claim)),
    choices,
    stale: unmountableCopies(tx, task).map((claim) => pinOf(tx, claim)),
    preferred: (own.length > 0 ? own : found).flatMap(({ location }) =>
      location.copies.map(nodeOf),
    ),
    obstacle,
    cause: obstacle === cause?.text ? cause : undefined,
    fitsNoNode:
      pinned.some((claim) => !mayRunAt(tx, task, claim)) &&
      unmatchedConstraint(tx.all('node'), task.spec?.placement?.constraints ?? []) !== undefined,
    refusalOn,
  };
}

export function admitsNode(
  { obstacle, pins, choices, stale, refusalOn }: VolumeAffinity,
  id: string,
): boolean {
  return (
    obstacle === undefined &&
    pins.every(({ nodeId }) => nodeId === id) &&
    choices.every(({ nodeIds }) => nodeIds.has(id)) &&
    stale.every(({ nodeId }) => nodeId !== id) &&
    !refusalOn?.(id)
  );
}

/** A new volume goes where its group has data, since some service mounts both. */
function groupAnchor(tx: ReadTx, task: Task, { volumes }: VolumeGroup): VolumeClaim | undefined {
  for (const volume of volumes) {
    const usable = tx
      .find('claim', { volume })
      .filter(
        (claim) =>
          !wasReleased(tx, claim) && !claim.stamp?.isRemote && tx.get('node', claim.nodeId),
      )
      .filter((claim) => claim.owners.length > 0 || copyState(claim) === 'current');
    const [only, other] = narrow(usable, ({ owners }) => owners.length > 0);
    if (only && !other && mayRunAt(tx, task, only)) return only;
  }
  return undefined;
}

/** The first volume of a group goes where all of its services can follow. */
function groupChoice(tx: ReadTx, task: Task, group: VolumeGroup, volume: string): Choice[] {
  if (group.constraints.length === 0) return [];
  const constraints = [...group.constraints, ...(task.spec?.placement?.constraints ?? [])];
  const nodes = [...tx.all('node')].filter((node) => satisfies(node, constraints));
  return nodes.length > 0 ? [{ volume, nodeIds: new Set(nodes.map(({ id }) => id)) }] : [];
}

/** Whatever the policy and the service's mode. */
function unmountableCopies(tx: ReadTx, task: Task): VolumeClaim[] {
  return volumeNames(tx, task)
    .flatMap((volume) => tx.find('claim', { volume }))
    .filter((claim) => ['stale', 'moving'].includes(copyState(claim)));
}

function pinOf(tx: ReadTx, claim: VolumeClaim): Pin {
  const { volume, nodeId } = claim;
  const current = currentCopyOf(tx, claim);
  return {
    volume,
    nodeId,
    node: tx.get('node', nodeId),
    nodeName: nodeName(tx, nodeId),
    recovery: recoveryRemedy(tx, volume) ?? earlierCopyRemedy(tx, claim),
    isLastCopy: !current || isOnLostNode(tx, current),
  };
}

function nodeOf({ nodeId }: VolumeClaim): string {
  return nodeId;
}
