import type { StackVolumes } from '../../../common/api/data/backups.ts';
import { isBindName } from '../../../common/data/volume-stamp.ts';
import { BACKUP_LIMITS } from '../../../common/limits/backups.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { owningStack } from '../../model/owners.ts';
import { isRunnable } from '../../model/tasks/tasks.ts';
import {
  accessOf,
  indexMounts,
  originsOf,
  ownerOfData,
  usageOf,
} from '../../model/volumes/access.ts';
import {
  declaresPolicies,
  slotDeclarations,
  slotNumbers,
} from '../../model/volumes/copies/declared-policies.ts';
import { isPlain } from '../../model/volumes/copies/snapshot-group.ts';
import { copyState } from '../../model/volumes/copy-state.ts';
import type { ReadTx } from '../../store/types.ts';
import { stackOfCopy } from './access.ts';

interface Survey {
  readonly volumes: string[];
  readonly skipped: [volume: string, reason: string][];
}

const UNPINNED = 'no service is pinned to it; name it to back it up';

/** Includes volumes with a policy that are missing or foreign, and those of nodes that are down, so that backing up the stack fails instead of omitting them. */
export function backupVolumesOf(tx: ReadTx, stack: string): StackVolumes {
  const { volumes, skipped } = survey(tx, stack, declaredVolumesOf(tx, stack));
  const warnings = skipped.map(([volume, reason]) => `${volume} is skipped: ${reason}`);
  return { Volumes: volumes, Warnings: warnings.sort() };
}

export function restoredVolumesOf(tx: ReadTx, stack: string): string[] {
  return restoreSurvey(tx, stack).volumes;
}

/** The stack's data that its restore cannot cover, such as bind sources and other stacks' volumes. */
export function skippedVolumesOf(tx: ReadTx, stack: string): string[] {
  return restoreSurvey(tx, stack).skipped.flatMap(([volume, reason]) =>
    reason === UNPINNED ? [] : volume,
  );
}

/** The volumes for which the stack's services declare a backup policy, regardless of their owner. */
function declaredVolumesOf(tx: ReadTx, stack: string): string[] {
  return tx
    .find('service', { stack })
    .filter(declaresPolicies)
    .flatMap((service) => slotsOf(tx, service).flatMap((slot) => slotDeclarations(service, slot)))
    .filter(({ policies }) => policies.backup)
    .map(({ volume }) => volume);
}

/** A scale-down may leave gaps in the slots' numbers. */
function slotsOf(tx: ReadTx, service: Service): number[] {
  const numbers = slotNumbers(service, BACKUP_LIMITS.protectedVolumes.max);
  const live = new Set(
    tx
      .find('task', { serviceId: service.id })
      .filter(isRunnable)
      .map(({ slot }) => slot),
  );
  return live.size >= numbers.length ? [...live] : numbers;
}

/** Restoring one stack must not rewind data that another owns or mounts. */
function restoreSurvey(tx: ReadTx, stack: string): Survey {
  const index = indexMounts(tx);
  const declared = declaredVolumesOf(tx, stack).filter((volume) => {
    const access = accessOf(tx, volume, index);
    return (
      access &&
      !ownerOfData(access, originsOf(tx, volume)) &&
      usageOf(tx, access, stack, index).uses.every((use) => use.stack === stack)
    );
  });
  return survey(tx, stack, declared);
}

function survey(tx: ReadTx, stack: string, declared: readonly string[]): Survey {
  const volumes = new Set(declared);
  const skipped = new Map<string, string>();
  for (const claim of tx.all('claim')) {
    const { volume, nodeId, owners, isReleased } = claim;
    if (isReleased || copyState(claim) === 'stale') continue;
    const isOwned = !isBindName(volume) && stackOfCopy(tx, nodeId, volume) === stack;
    const isMounted = owners.some(({ service }) =>
      tx.find('service', { name: service }).some((one) => owningStack('service', one) === stack),
    );
    if (!isOwned) {
      if (isMounted) skipped.set(volume, `it is not a volume of stack ${stack}`);
    } else if (!isPlain(claim)) skipped.set(volume, 'it has driver options');
    else if (owners.length > 0 || tx.get('protection', volume)) volumes.add(volume);
    // Such as the data that a restore replaced, whose backups no retention would remove.
    else skipped.set(volume, UNPINNED);
  }
  return {
    volumes: [...volumes].sort(),
    skipped: [...skipped].filter(([volume]) => !volumes.has(volume)),
  };
}
