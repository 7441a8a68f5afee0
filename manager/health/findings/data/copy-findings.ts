// Volumes that were emptied, and copies that stay until a user decides.

import type { Finding } from '../../../../common/api/health/findings.ts';
import { groupBy } from '../../../../common/base/group-by.ts';
import { plural } from '../../../../common/base/text.ts';
import { NO_SIZE } from '../../../../common/data/lineage.ts';
import { humanSize } from '../../../../common/formats/units.ts';
import { advise, alternatives } from '../../../../common/remedies/advise.ts';
import { command } from '../../../../common/remedies/commands.ts';
import type { Service, VolumeClaim } from '../../../../proto/gen/swarm/objects.ts';
import { KeptCopy_Reason as Reason } from '../../../../proto/gen/swarm/volumes.ts';
import { keptRecord, liveCopyOf, liveProblem } from '../../../data/kept/inventory.ts';
import { nodeName } from '../../../model/nodes/node-name.ts';
import { usesOf } from '../../../model/volumes/claims.ts';
import {
  fullBackupOf,
  fullVolumesOf,
  hasOwnWrites,
  hasUnacceptedLoss,
  importCommand,
  isEmptiedSince,
  keptVolumesOf,
} from '../../../model/volumes/copies/lineage.ts';
import { homeCopies } from '../../../model/volumes/copies/snapshot-group.ts';
import { copyState, currentCopyOf, isOnLostNode } from '../../../model/volumes/copy-state.ts';
import { serviceVolumes } from '../../../model/volumes/local-volumes.ts';
import { claimName } from '../../../model/volumes/resolve-claim.ts';
import type { ReadTx } from '../../../store/types.ts';
import type { Context } from '../context.ts';
import { SWARM, serviceRef } from '../describe.ts';

type Problem = Omit<Finding, 'object'>;

const IDS_SHOWN = 10;
const WHY_KEPT: Readonly<Record<number, string>> = {
  [Reason.DIVERGED]: 'with writes that the current data may lack',
  [Reason.UNKNOWN]: 'without proof that newer copies contain all writes, as from release 0.3.0',
  [Reason.EMPTIED]: 'from before it lost most of its files',
};

export function serviceCopyFindings({ tx }: Context, service: Service): Finding[] {
  if (serviceVolumes(service).length === 0) return [];
  const object = serviceRef(service);
  return volumesWithCopies(tx)
    .filter((volume) => isOwnedBy(tx, volume, object.name))
    .flatMap((volume) => copyProblems(tx, volume).map((one) => ({ ...one, about: volume })))
    .map((problem) => ({ ...problem, object }));
}

/** Of the volumes that no service would report. */
export function unusedCopyFindings({ tx }: Context): Finding[] {
  return volumesWithCopies(tx)
    .filter((volume) => isUnused(tx, volume))
    .flatMap((volume) => copyProblems(tx, volume))
    .map((problem) => ({ ...problem, object: SWARM }));
}

/** Whether a slot of the service named `service` owns a copy of the volume. */
export function isOwnedBy(tx: ReadTx, volume: string, service: string): boolean {
  const claims = tx.find('claim', { volume });
  return claims.some(({ owners }) => owners.some((owner) => owner.service === service));
}

export function isUnused(tx: ReadTx, volume: string): boolean {
  return tx.find('claim', { volume }).every((claim) => usesOf(tx, claim).length === 0);
}

/** The volumes that have a policy, or a kept or superseded copy. */
export function volumesWithCopies(tx: ReadTx): string[] {
  const ofClaims = tx
    .find('claim', { isSetAside: true })
    .map((one) => one.stamp?.kept?.volume ?? one.volume);
  return [...new Set([...Array.from(tx.all('protection'), ({ id }) => id), ...ofClaims])];
}

export function copyProblems(tx: ReadTx, volume: string): Problem[] {
  const [home] = homeCopies(tx, volume);
  return [
    (home && emptied(tx, home)) ?? [],
    tx.find('claim', { volume }).flatMap((claim) => diverged(tx, claim) ?? []),
    keptVolumesOf(tx, volume).map((kept) => keptVolume(tx, kept)),
    keptBackups(tx, volume),
  ].flat();
}

function emptied(tx: ReadTx, home: VolumeClaim): Problem | undefined {
  const { volume } = home;
  const { standby } = tx.get('protection', volume) ?? {};
  if (copyState(home) !== 'current' || !hasUnacceptedLoss(tx, home)) return undefined;
  const [[kept], backup] = [fullVolumesOf(tx, home), fullBackupOf(tx, home)];
  const copies = [
    kept && { ...kept.stamp?.kept?.version, remedy: `run "${importCommand(tx, kept, home)}"` },
    !kept &&
      isEmptiedSince(tx, home, standby?.copy) && {
        ...standby?.copy,
        remedy: command('promote-standby', volume),
      },
    backup && {
      ...backup.version,
      remedy: command('restore-backup', '--backup', backup.backupId.slice(0, 8), volume),
    },
  ];
  // A copy may be from the middle of the deletion, so the user sees what each has.
  const remedies = copies
    .flatMap((copy) => (copy ? { remedy: copy.remedy, ...NO_SIZE, ...copy.lineage?.size } : []))
    .map(
      ({ remedy, files, bytes }) =>
        advise`${remedy} for ${plural(files, 'file')}, ${humanSize(bytes)}`,
    );
  return {
    kind: 'volume-emptied',
    severity: 'warning',
    summary: `volume ${volume} on ${nodeName(tx, home.nodeId)} has lost most of its files or bytes`,
    details: ['its tasks run with what is left, and its last full copy is kept'],
    ...advise`To get the data back, ${alternatives(remedies)}. If it was meant: ${command('adopt-copy', claimName(tx, home))}, or for a queue or cache "swarmctl volume update --snapshot-may-shrink ${volume}".`,
  };
}

function diverged(tx: ReadTx, claim: VolumeClaim): Problem | undefined {
  const current = currentCopyOf(tx, claim);
  // Without a snapshot there was no promotion or restore, and a user has chosen between both copies.
  if (!claim.stamp?.lineage && !tx.get('protection', claim.volume)) return undefined;
  // Only its node can confirm the writes, and it may never return.
  if (!current || claim.desiredStamp || isOnLostNode(tx, claim) || !hasOwnWrites(claim, current))
    return undefined;
  const name = claimName(tx, claim);
  return {
    kind: 'volume-diverged',
    severity: 'warning',
    summary: `the stale copy ${name} has writes that the current one on ${nodeName(tx, current.nodeId)} may lack`,
    details: [],
    advice: `Save what you need with "swarmctl volume export -o FILE ${name}", then run "swarmctl --cluster volume rm ${name}".`,
  };
}

function keptVolume(tx: ReadTx, claim: VolumeClaim): Problem {
  const { volume = '', reason = Reason.DIVERGED } = claim.stamp?.kept ?? {};
  const name = claimName(tx, claim);
  const record = keptRecord(tx, claim);
  // `volume kept --remove` spares a copy that may be needed.
  const problem = record && liveProblem(tx, record);
  const live = record && liveCopyOf(tx, record);
  const undo = live && !isOnLostNode(tx, live) ? `: "${importCommand(tx, claim, live)}"` : '';
  const removal = problem
    ? `It may be needed to recover the volume${undo}. To remove it anyway: "swarmctl --cluster volume rm ${name}".`
    : `To remove it: "swarmctl volume kept --remove ${name}".`;
  return {
    kind: 'volume-kept',
    severity: 'info',
    summary: `${name} is a copy of volume ${volume} ${WHY_KEPT[reason]}`,
    details: [],
    advice: `${removal} To list all such copies: "swarmctl volume kept".`,
  };
}

function keptBackups(tx: ReadTx, volume: string): Problem[] {
  const { kept = [], target } = tx.get('protection', volume)?.backups ?? {};
  return Array.from(
    groupBy(kept, ({ reason }) => reason),
    ([reason, backups]) => {
      const ids = backups.slice(0, IDS_SHOWN).map(({ backupId }) => backupId.slice(0, 8));
      return {
        kind: 'backup-kept',
        severity: 'info',
        summary: `${target} keeps ${plural(backups.length, 'backup')} of volume ${volume} ${WHY_KEPT[reason]}`,
        details: [],
        advice: `To look at the data: "swarmctl backup restore --backup ${ids[0]} --as ${volume}-old ${volume}". No retention removes ${backups.length > 1 ? 'them' : 'it'}. You can: "swarmctl backup rm --target ${target} ${ids.join(' ')}".`,
      };
    },
  );
}
