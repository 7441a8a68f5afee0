// Chooses the node of a restore.

import { failedPrecondition } from '../../../../../common/base/errors.ts';
import { isBindName } from '../../../../../common/data/volume-stamp.ts';
import {
  type BackupRun,
  type RunVolume,
  BackupRun_Type as Type,
} from '../../../../../proto/gen/swarm/backups.ts';
import type { Node, VolumeClaim, VolumeOwner } from '../../../../../proto/gen/swarm/objects.ts';
import { NodeSpec_Availability as Availability } from '../../../../../proto/gen/swarm/specs.ts';
import { NodeState } from '../../../../../proto/gen/swarm/types.ts';
import { nodeName } from '../../../../model/nodes/node-name.ts';
import { isActive, isDown } from '../../../../model/nodes/nodes.ts';
import { isRunnable } from '../../../../model/tasks/tasks.ts';
import { ownedCopy, ownerName, taskVolumes, usesOf } from '../../../../model/volumes/claims.ts';
import { homeCopies } from '../../../../model/volumes/copies/snapshot-group.ts';
import { copyState, hasStamps, isOnLostNode } from '../../../../model/volumes/copy-state.ts';
import {
  firstTask,
  type LocalVolume,
  localVolumesOf,
  ownerOf,
  type SlotTask,
} from '../../../../model/volumes/local-volumes.ts';
import { isLostData } from '../../../../model/volumes/lost-data.ts';
import { isUnfinishedRestore, restoreOf } from '../../../../model/volumes/restores.ts';
import type { ReadTx } from '../../../../store/types.ts';
import { namesOf, unfinishedRuns } from '../../../backups/records.ts';
import { requireUp } from '../../../holds/checks.ts';
import { slotsUsing } from '../../../holds/holds.ts';
import { misfitOn } from '../../../target-fit.ts';
import { chooseCopyNode, fitsCopy } from './per-node.ts';

/** A slot that is going to mount a restored volume. */
interface Mounter {
  readonly owner: VolumeOwner;
  readonly task: SlotTask;
}

export function isInPlace({ name, source }: RunVolume): boolean {
  return !source || source === name;
}

/** The copies that a restore in place may replace. */
export function homesOf(tx: ReadTx, volume: string): VolumeClaim[] {
  return homeCopies(tx, volume).filter(
    (claim) =>
      claim.owners.length > 0 || (copyState(claim) !== 'stale' && tx.get('node', claim.nodeId)),
  );
}

/** Throws a SwarmError that says why no node is suitable. */
export function chooseNode(tx: ReadTx, run: BackupRun, excluded: readonly string[] = []): string {
  requireMinNodes(tx, run);
  if (run.copyOf) return chooseCopyNode(tx, run, excluded);
  const home = homeNode(tx, run);
  const mounters = mountersOf(tx, namesOf(run));
  const fixed = home || run.requestedNodeId || siblingNode(tx, run, mounters);
  const nodes = fixed ? [requireUp(tx, fixed)] : rankedNodes(tx, run);
  const reasons: string[] = [];
  for (const node of nodes.filter(({ id }) => !excluded.includes(id))) {
    const reason = hasStamps(tx, node.id)
      ? !home && misfit(tx, run, node, mounters)
      : `node ${nodeName(tx, node.id)} needs a newer swarmd`;
    if (!reason) return node.id;
    reasons.push(reason);
  }
  throw failedPrecondition(
    `no suitable node for volume ${namesOf(run).join(', ')}: ${reasons[0] ?? 'all nodes are down'}`,
    'Add or update a node, or update the service.',
  );
}

/** Whether the run belongs on another node by now: its home has returned, or a service has changed. */
export function isMisplaced(tx: ReadTx, run: BackupRun): boolean {
  if (run.copyOf) return !run.requestedNodeId && !fitsCopy(tx, run, requireUp(tx, run.nodeId));
  const home = homeNode(tx, run);
  if (home) return home !== run.nodeId;
  const mounters = mountersOf(tx, namesOf(run));
  const fits = (node: Node) => hasStamps(tx, node.id) && !misfit(tx, run, node, mounters);
  if (run.requestedNodeId || mounters.length === 0) return false;
  const sibling = siblingNode(tx, run, mounters);
  if (sibling) return sibling !== run.nodeId;
  return !fits(requireUp(tx, run.nodeId)) && rankedNodes(tx, run).some(fits);
}

/** The live node whose copies the restore must replace, if there is one. */
function homeNode(tx: ReadTx, { volumes, requestedNodeId }: BackupRun): string | undefined {
  const nodeIds = new Set(volumes.flatMap(({ name }) => liveHome(tx, name, requestedNodeId) ?? []));
  if (nodeIds.size <= 1) return [...nodeIds][0];
  const nodes = [...nodeIds].map((id) => nodeName(tx, id)).sort();
  throw failedPrecondition(
    `the volumes of this backup are now on several nodes: ${nodes.join(', ')}`,
    'Restore each of them with --alone.',
  );
}

/** Includes the slots without a claim, such as those of a service that was created meanwhile. */
export function mountersOf(tx: ReadTx, names: readonly string[]): Mounter[] {
  const owners = names.flatMap((name) => homesOf(tx, name)).flatMap((claim) => usesOf(tx, claim));
  const tasks: SlotTask[] = [
    ...owners.map(({ service, owner }) => ({ ...firstTask(service), slot: owner.slot })),
    ...Array.from(tx.all('service'), firstTask),
    ...tx.find('task', { nodeId: '' }).filter(isRunnable),
  ];
  const mounters = new Map<string, Mounter>();
  for (const task of tasks) {
    const service = tx.get('service', task.serviceId);
    const isRestored = ({ name, isPerNode }: LocalVolume) =>
      names.includes(name) && (!isPerNode || task.slot <= 1);
    if (!service || !localVolumesOf(service, task).some(isRestored)) continue;
    const owner = ownerOf(service, task);
    mounters.set(ownerName(owner), { owner, task });
  }
  return [...mounters.values()];
}

function requireMinNodes(tx: ReadTx, { minNodes, stagedOn }: BackupRun): void {
  // A retry does not wait for a node that has failed since.
  if (minNodes <= 1 || stagedOn.length > 0) return;
  const ready = [...tx.all('node')].filter(({ status }) => status?.state === NodeState.READY);
  if (ready.length >= minNodes) return;
  throw failedPrecondition(
    `${ready.length} of ${minNodes} nodes are ready`,
    'Join the others: "swarmctl join-token worker" prints the command.',
  );
}

function liveHome(tx: ReadTx, volume: string, requested: string): string | undefined {
  const homes = homesOf(tx, volume);
  if (homes.some(({ nodeId }) => nodeId === requested)) return requested;
  if (homes.every(isLostData)) return undefined;
  const [home, other] = homes;
  const nodes = homes
    .map(({ nodeId }) => nodeName(tx, nodeId))
    .sort()
    .join(', ');
  if (other) {
    throw failedPrecondition(
      `volume ${volume} has several copies, on ${nodes}`,
      'Choose one with --node, or give up the others with "swarmctl volume release".',
    );
  }
  if (!home || isOnLostNode(tx, home)) return undefined;
  if (!requested) return home.nodeId;
  if (home.isMissing) return undefined;
  throw failedPrecondition(
    `volume ${volume} is on ${nodes}`,
    'Restore it there and then move it, or restore it under a new name.',
  );
}

/** Where the slots' other pinned volumes are, or are being restored to. */
function siblingNode(tx: ReadTx, run: BackupRun, mounters: readonly Mounter[]): string | undefined {
  const siblings = mounters.flatMap(({ task }) => [
    ...taskVolumes(tx, task).filter(
      ({ policy, name, claim }) => policy === 'pin' && (claim || !isBindName(name)),
    ),
    ...(tx.get('service', task.serviceId)?.volumeDefaults?.group?.shared ?? []).map((name) => ({
      name,
      claim: undefined,
    })),
  ]);
  return siblings
    .filter(({ name }) => !namesOf(run).includes(name))
    .map(({ name, claim }) => {
      const [only, other] = claim ? [claim] : homesOf(tx, name);
      return restoreOf(tx, name)?.nodeId || (other ? undefined : only?.nodeId);
    })
    .find((nodeId) => nodeId && !isDown(tx.get('node', nodeId)));
}

/** Best first: ready, not yet failed, beside the original, and then by load. */
function rankedNodes(tx: ReadTx, run: BackupRun): Node[] {
  const originals = run.volumes.flatMap(({ source }) => homesOf(tx, source));
  const restores = unfinishedRuns(tx).filter(isUnfinishedRestore);
  const ranked = [...tx.all('node')]
    .filter((node) => !isDown(node) && node.description)
    .map((node) => {
      const isHere = ({ nodeId }: { nodeId: string }) => nodeId === node.id;
      const load = tx.find('claim', { nodeId: node.id }).length + restores.filter(isHere).length;
      return {
        node,
        rank: [!isActive(node), run.stagedOn.includes(node.id), !originals.some(isHere), load].map(
          Number,
        ),
      };
    });
  return ranked
    .sort(
      (a, b) =>
        a.rank.map((value, at) => value - (b.rank[at] ?? 0)).find(Boolean) ??
        a.node.id.localeCompare(b.node.id),
    )
    .map(({ node }) => node);
}

function misfit(
  tx: ReadTx,
  run: BackupRun,
  node: Node,
  mounters: readonly Mounter[],
): string | undefined {
  const name = nodeName(tx, node.id);
  const isClosed = (node.spec?.availability ?? Availability.ACTIVE) !== Availability.ACTIVE;
  if (isClosed && (mounters.length > 0 || !run.requestedNodeId))
    return `node ${name} accepts no tasks`;
  for (const volume of namesOf(run)) {
    const [user] = slotsUsing(tx, { volume, nodeId: node.id });
    if (user)
      return `node ${name} has its own volume ${volume}, which belongs to ${ownerName(user)}`;
  }
  if (mounters.length === 0) return undefined;
  // The tasks that wait for other restores to this node have no reservations there yet.
  const arriving = unfinishedRuns(tx)
    .filter((other) => other.type === Type.RESTORE && other.nodeId === node.id)
    .flatMap(({ volumes }) => volumes.filter(({ isAtHome }) => !isAtHome).map((one) => one.name));
  const all = arriving.length > 0 ? mountersOf(tx, [...arriving, ...namesOf(run)]) : mounters;
  // A slot with a separate copy keeps that.
  const homes = new Set([...arriving, ...namesOf(run)].flatMap((volume) => homesOf(tx, volume)));
  const follows = ({ owner }: Mounter) =>
    namesOf(run).every((volume) => {
      const own = ownedCopy(tx, volume, owner);
      return !own || homes.has(own);
    });
  return misfitOn(tx, node, { slots: all.filter(follows).map(({ owner }) => owner) });
}
