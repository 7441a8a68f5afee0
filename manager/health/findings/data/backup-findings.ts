// Assigns the problems of backups to the services that use the volumes, or else to the swarm.

import type { Finding, ObjectRef } from '../../../../common/api/health/findings.ts';
import type { Steps } from '../../../../common/async/time-slices.ts';
import type { Service } from '../../../../proto/gen/swarm/objects.ts';
import {
  type BackupProblem,
  holdsAt,
  targetBackupProblems,
  volumeBackupProblems,
} from '../../../data/backups/problems.ts';
import { namesOf } from '../../../data/backups/records.ts';
import { snapshotGroup } from '../../../model/volumes/copies/snapshot-group.ts';
import { serviceVolumes } from '../../../model/volumes/local-volumes.ts';
import type { ReadTx } from '../../../store/types.ts';
import type { Context } from '../context.ts';
import { SWARM, serviceRef } from '../describe.ts';
import { isOwnedBy, isUnused } from './copy-findings.ts';

export function serviceBackupFindings({ tx, now }: Context, service: Service): Finding[] {
  if (tx.count('protection') + tx.count('backupRun') === 0 || serviceVolumes(service).length === 0)
    return [];
  const object = serviceRef(service);
  const volumes = backedUpVolumes(tx)
    .filter((volume) => isOwnedBy(tx, volume, object.name))
    .flatMap((volume) => snapshotGroup(tx, volume)?.volumes ?? volume);
  return [...new Set(volumes)].flatMap((volume) =>
    toFindings(volumeBackupProblems(tx, volume), object, now).map((one) => ({
      ...one,
      about: volume,
    })),
  );
}

/** Of the targets, and of the volumes that no service would report. */
export function* swarmBackupFindings(tx: ReadTx, now: number): Steps<Finding[]> {
  const problems = [...tx.all('backupTarget')].flatMap((target) =>
    targetBackupProblems(tx, target),
  );
  for (const volume of backedUpVolumes(tx)) {
    if (isUnused(tx, volume)) problems.push(...volumeBackupProblems(tx, volume));
    yield;
  }
  return toFindings(problems, SWARM, now);
}

/** The volumes with a policy, or with a run that has an error. */
export function backedUpVolumes(tx: ReadTx): string[] {
  const ofRuns = [...tx.all('backupRun')].filter(({ error }) => error).flatMap(namesOf);
  return [...new Set([...Array.from(tx.all('protection'), ({ id }) => id), ...ofRuns])];
}

function toFindings(problems: readonly BackupProblem[], object: ObjectRef, now: number): Finding[] {
  return problems
    .filter((problem) => holdsAt(problem, now))
    .map(({ from: _from, until: _until, ...finding }) => ({ ...finding, object }));
}
