import type { StatePlan } from '../../../common/api/data/recovery.ts';
import { type Pacing, TimeSlices } from '../../../common/async/time-slices.ts';
import { conflict, errorMessage } from '../../../common/base/errors.ts';
import { newId } from '../../../common/base/ids.ts';
import { truncatedList } from '../../../common/base/text.ts';
import { splitReference } from '../../../common/docker/images/reference.ts';
import type { BackupTargetSpec } from '../../../proto/gen/swarm/backups.ts';
import { Node } from '../../../proto/gen/swarm/objects.ts';
import type { NodeSpec_Availability } from '../../../proto/gen/swarm/specs.ts';
import { type NodeDescription, NodeRole } from '../../../proto/gen/swarm/types.ts';
import {
  issueCertificate,
  type OpenedBackup,
  type RestoreComponents,
  type Successor,
} from '../../cluster/backup/restore-backup.ts';
import { firstManagerNode } from '../../cluster/settings/setup.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { CommittedView } from '../../store/views.ts';
import { chooseBackups, type Listing, type VolumeChoice } from './choose-backups.ts';
import { type Fork, forkState } from './fork-state.ts';
import { planRecovery } from './plan.ts';
import { type UsedImage, usedImages } from './used-images.ts';

const NAMES_SHOWN = 10;

export interface LostClusterComponents extends RestoreComponents, Pacing {
  /** Lists the backups of volumes. */
  readonly list: (target: BackupTargetSpec) => Promise<Listing['backups']>;
}

export interface RecoveryOptions
  extends Pick<Fork, 'target' | 'isRehearsal' | 'minNodes' | 'acceptsLoss'> {
  readonly availability: NodeSpec_Availability;
  /** This machine, as far as constraints can tell. */
  readonly description: NodeDescription;
  readonly addr: string;
  /** The volumes on this machine, and whether they may take the place of backups. */
  readonly localVolumes: readonly string[];
  readonly keepsVolumes: boolean;
  /** The manifest digests of the images in the backup. */
  readonly images: readonly string[];
}

export async function planFork(
  components: LostClusterComponents,
  backup: OpenedBackup,
  options: RecoveryOptions,
): Promise<StatePlan> {
  const { description, addr } = options;
  const node = Node.fromPartial({ role: NodeRole.MANAGER, description, status: { addr } });
  const found = await findVolumes(components, backup, options);
  const tx = new CommittedView(backup.state.tables);
  const used = await new TimeSlices(components, 'recovery: list images').run(usedImages(tx));
  const isStored = ({ reference }: UsedImage) =>
    options.images.includes(splitReference(reference).digest ?? '');
  const plan = planRecovery(
    tx,
    { ...found, node },
    used.filter((one) => !isStored(one)),
  );
  const kept = leftovers(found.volumes, options.localVolumes).map(
    (name) => `volume ${name} is on this machine, and takes precedence if it is the original`,
  );
  return { ...plan, Warnings: [...plan.Warnings, ...kept] };
}

/** Turns the state of `backup` into that of a new cluster with one node. */
export async function forkBackup(
  components: LostClusterComponents,
  backup: OpenedBackup,
  options: RecoveryOptions,
): Promise<Successor> {
  const { clock, random } = components;
  const { cluster, state } = backup;
  const found = await findVolumes(components, backup, options);
  const [nodeId, clusterId] = [newId(random), newId(random)];
  const files = await issueCertificate(components, backup, { nodeId, clusterId });
  const node = firstManagerNode(nodeId, files.certificatePem, options);
  const now = new Date(clock.now());
  const fork = { ...options, ...found, random, now, cluster, clusterId, node };
  await new TimeSlices(components, 'recovery: fork the state').run(forkState(state.tables, fork));
  return { nodeId, files };
}

async function findVolumes(
  { list }: LostClusterComponents,
  { state, manifest }: OpenedBackup,
  { target: { name: given, ...access }, localVolumes, keepsVolumes }: RecoveryOptions,
): Promise<Pick<Fork, 'listings' | 'volumes'>> {
  const tx = new CommittedView(state.tables);
  const listings: Listing[] = [];
  for (const { spec } of tx.all('backupTarget')) {
    if (!spec) continue;
    const target = nameOf(spec);
    try {
      const backups = await list(target === given ? { ...spec, ...access } : spec);
      listings.push({ target, backups });
    } catch (error) {
      // Another target may have been lost with the cluster.
      if (target === given) throw error;
      listings.push({ target, backups: [], error: errorMessage(error) });
    }
  }
  const volumes = chooseBackups(tx, listings, Date.parse(manifest.createdAt));
  if (!keepsVolumes) refuseLeftovers(leftovers(volumes, localVolumes));
  return { listings, volumes };
}

/** Only a person knows whether this machine's data is newer than the backups. */
function refuseLeftovers(found: readonly string[]): void {
  if (found.length === 0) return;
  throw conflict(
    `this machine already has volumes of that cluster: ${truncatedList(found, NAMES_SHOWN)}`,
    'If they are newer than the backups, add --keep-volumes. Otherwise remove them with "swarmctl volume rm".',
  );
}

function leftovers({ claims, groups }: VolumeChoice, localVolumes: readonly string[]): string[] {
  const wanted = new Set([...claims, ...groups.flat()].map(({ volume }) => volume));
  return localVolumes.filter((name) => wanted.has(name));
}
