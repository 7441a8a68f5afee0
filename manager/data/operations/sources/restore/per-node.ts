// Restores one node's copy of a per-node volume, and leaves the others alone.

import { failedPrecondition, invalid } from '../../../../../common/base/errors.ts';
import { truncatedList } from '../../../../../common/base/text.ts';
import type { StoredBackup } from '../../../../../common/data/backups/stored-backup.ts';
import type { BackupRun } from '../../../../../proto/gen/swarm/backups.ts';
import type { Node, VolumeClaim } from '../../../../../proto/gen/swarm/objects.ts';
import { supportsLevel } from '../../../../model/nodes/cluster-level.ts';
import { nodeName } from '../../../../model/nodes/node-name.ts';
import { isActive } from '../../../../model/nodes/nodes.ts';
import { claimId } from '../../../../model/volumes/claims.ts';
import {
  globalUsers,
  isPerNodeVolume,
  mountsOnNode,
  nodeCopies,
  PER_NODE_FEATURE_LEVEL,
} from '../../../../model/volumes/copies/per-node.ts';
import { dataIdsOf } from '../../../../model/volumes/copies/provenance.ts';
import { hasStamps } from '../../../../model/volumes/copy-state.ts';
import { awaitedCopies, isLostData, lostNodeId } from '../../../../model/volumes/lost-data.ts';
import { isUnfinishedRestore } from '../../../../model/volumes/restores.ts';
import type { ReadTx } from '../../../../store/types.ts';
import { namesOf } from '../../../backups/records.ts';
import { requireUp } from '../../../holds/checks.ts';

const NAMES_SHOWN = 10;

export function restoresPerNode(tx: ReadTx, { volume, series }: StoredBackup): boolean {
  if (!supportsLevel(tx, PER_NODE_FEATURE_LEVEL)) return false;
  if (tx.find('claim', { volume }).some(({ owners }) => owners.length > 0)) return false;
  return Boolean(series) || isPerNodeVolume(tx, volume) || awaitedCopies(tx, volume).length > 0;
}

/** Of a volume's backups, those of the requested node or of the only one. Never guesses among nodes. */
export function backupsOfNode(
  tx: ReadTx,
  backups: readonly StoredBackup[],
  requested: string,
): readonly StoredBackup[] {
  const [newest] = backups;
  if (!newest || !restoresPerNode(tx, newest)) return backups;
  const { volume } = newest;
  const hosts = [...new Set(backups.flatMap(({ series }) => series ?? []))].sort();
  if (hosts.length === 0) return backups;
  const copies = [...nodeCopies(tx, volume), ...awaitedCopies(tx, volume)];
  const nodeId = requested || (copies.length === 1 ? copies[0]?.nodeId : undefined);
  const copy = copies.find((one) => one.nodeId === nodeId);
  const own = backups.filter((one) =>
    copy ? copyOfBackup(tx, copies, one) === copy : nodeId && one.series === nodeName(tx, nodeId),
  );
  if (own.length > 0) return own;
  if (hosts.length === 1 && !copy) return backups;
  throw invalid(
    `volume ${volume} has a copy per node, and backups from ${truncatedList(hosts, NAMES_SHOWN)}`,
    'Choose one of those with --node, or a backup with --backup ID.',
  );
}

/** The copy that the backup was taken of: by its data ID, or else by its hostname. */
export function copyOfBackup(
  tx: ReadTx,
  copies: readonly VolumeClaim[],
  { version, series }: StoredBackup,
): VolumeClaim | undefined {
  const dataId = version?.dataId ?? '';
  const hasHostname = ({ nodeId }: VolumeClaim) =>
    series !== undefined && [series, lostNodeId(series)].includes(nodeName(tx, nodeId));
  return (
    copies.find(({ stamp }) => stamp?.id === dataId) ??
    copies.find((one) => dataIdsOf(tx, one).includes(dataId)) ??
    copies.find(hasHostname) ??
    (!series && copies.length === 1 ? copies[0] : undefined)
  );
}

/** Directs a planned restore in place at one copy. `group` has the backups of its volumes. */
export function atOneCopy(tx: ReadTx, run: BackupRun, group: readonly StoredBackup[]): BackupRun {
  const sources = group.map((backup) => {
    const copies = [...nodeCopies(tx, backup.volume), ...awaitedCopies(tx, backup.volume)];
    return copyOfBackup(tx, copies, backup);
  });
  const live = sources.find((claim) => claim && !isLostData(claim));
  const volumes = run.volumes.map((volume, at) => {
    const source = sources[at];
    return source && isLostData(source) ? { ...volume, lostClaimId: source.id } : volume;
  });
  const requestedNodeId = run.requestedNodeId || (live?.nodeId ?? '');
  return { ...run, volumes, requestedNodeId, copyOf: group[0]?.series ?? 'unknown' };
}

/** The requested node, or else one without a copy, on which the services would mount it. */
export function chooseCopyNode(tx: ReadTx, run: BackupRun, excluded: readonly string[]): string {
  const { requestedNodeId, copyOf } = run;
  const names = namesOf(run);
  const others = names
    .flatMap((volume) => tx.find('backupRun', { volume }))
    .filter((other) => other.id !== run.id && isUnfinishedRestore(other));
  const isFree = (node: Node) =>
    fitsCopy(tx, run, node) && !others.some(({ nodeId }) => nodeId === node.id);
  const free = requestedNodeId ? [] : [...tx.all('node')].filter(isFree);
  const namesakes = free.filter(({ id }) => nodeName(tx, id) === copyOf);
  const unclaimed = free.filter(({ id }) => !others.some((one) => one.copyOf === nodeName(tx, id)));
  // What shared a node before does so again.
  const siblings = [...tx.all('backupRun')].filter((one) => one.copyOf === copyOf);
  const rank = ({ id }: Node) => Number(!siblings.some(({ nodeId }) => nodeId === id));
  const ranked = (namesakes.length > 0 ? namesakes : unclaimed)
    .filter((node) => isActive(node) && !node.volumesUnreported)
    .sort((a, b) => rank(a) - rank(b) || a.id.localeCompare(b.id));
  const node = (requestedNodeId ? [requireUp(tx, requestedNodeId)] : ranked).find(
    ({ id }) => hasStamps(tx, id) && !excluded.includes(id),
  );
  if (node) return node.id;
  const lost = run.volumes.flatMap(({ lostClaimId }) => lostClaimId ?? []).join(' ');
  const otherwise = lost
    ? `give the copy up with "swarmctl volume release ${lost}"`
    : "replace a node's copy with --node";
  throw failedPrecondition(
    `no node is free for the copy of ${names.join(', ')} from ${copyOf}`,
    `Join a node that can run its service, or ${otherwise}.`,
  );
}

/** Whether the node has no copy of its own, and would run the services with this one. */
export function fitsCopy(tx: ReadTx, { volumes }: BackupRun, node: Node): boolean {
  return volumes.every(({ name, lostClaimId = '' }) => {
    const users =
      tx.get('claim', lostClaimId)?.awaitedBy.flatMap((one) => tx.find('service', { name: one })) ??
      globalUsers(tx, name);
    return (
      !tx.get('claim', claimId(node.id, name))?.stamp &&
      (users.length === 0 || users.some((service) => mountsOnNode(service, name, node)))
    );
  });
}
