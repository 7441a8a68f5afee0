// Warns of a new volume that takes the place of a service's data: the rollout succeeds without that data.

import type { Steps } from '../../../common/async/time-slices.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import { truncatedList } from '../../../common/base/text.ts';
import { seedsFiles } from '../../../common/data/volume-policy.ts';
import { cleanPath, isBindName } from '../../../common/data/volume-stamp.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import type { Mount } from '../../../proto/gen/swarm/specs.ts';
import { dataMounts, dataName, isOnNodeDisk } from '../../model/volumes/local-volumes.ts';
import { describeData } from '../../model/volumes/obstacles.ts';
import type { ReadTx } from '../../store/types.ts';
import { localCopies, nodeNames, type Survey, type SurveyedSlot } from './data-survey.ts';

interface MountedData {
  readonly name: string;
  readonly target: string;
  /** Undefined for a slot volume. */
  readonly mount?: Mount;
}

/** One warning for each target of a service, about the first slot that it affects. */
export function* replacedDataWarnings(before: Survey, after: Survey): Steps<string[]> {
  const formerSlots = new Map(before.services.map(({ name, slots }) => [name, slots]));
  const warnings = new Map<string, string>();
  for (const { name, slots } of after.services) {
    for (const [index, slot] of slots.entries()) {
      const former = formerSlots.get(name)?.[index];
      if (!former) break;
      for (const { target, text } of replacements(before.tx, dataOf(former), dataOf(slot))) {
        const key = `${name} ${target}`;
        if (!warnings.has(key)) warnings.set(key, `service ${name}: ${text}`);
      }
      yield;
    }
  }
  return [...warnings.values()];
}

function* replacements(
  tx: ReadTx,
  from: readonly MountedData[],
  to: readonly MountedData[],
): Iterable<{ target: string; text: string }> {
  const kept = new Set(to.map(({ name }) => name));
  const left = groupBy(
    from.filter(({ name }) => !kept.has(name) && localCopies(tx, name).length > 0),
    ({ target }) => target,
  );
  for (const added of to) {
    const { target } = added;
    const name = left.get(target)?.[0]?.name;
    if (name === undefined || !isNewVolume(tx, added)) continue;
    const { max } = CLUSTER_LIMITS.plannedNodes;
    const nodes = truncatedList(nodeNames(tx, localCopies(tx, name)), max);
    const remedy = isBindName(name) ? 'that path' : `a volume with "name: ${name}"`;
    const kind = seedsFiles(added.mount?.volumeOptions) ? 'new' : 'new, empty';
    const text = `${target} gets the ${kind} volume ${added.name}. Its data stays in ${describeData(name)} on ${nodes}: to keep using it, mount ${remedy} there`;
    yield { target, text };
  }
}

function isNewVolume(tx: ReadTx, { name, mount }: MountedData): boolean {
  if (isBindName(name) || (mount && !isOnNodeDisk(mount))) return false;
  return tx.find('claim', { volume: name }).length === 0;
}

function dataOf({ task, volumes }: SurveyedSlot): MountedData[] {
  return [
    ...dataMounts(task.spec).flatMap((mount) => {
      const name = dataName(mount, task);
      return name === undefined ? [] : { name, target: cleanPath(mount.target), mount };
    }),
    ...volumes.flatMap(({ volume: { name, target } }) => (target ? { name, target } : [])),
  ];
}
