// A project's directory names its stack, and the stack names its volumes: after a rename, they start empty.

import type { Steps } from '../../../common/async/time-slices.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import { truncatedList } from '../../../common/base/text.ts';
import type { VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import { copyState } from '../../model/volumes/copy-state.ts';
import { claimName } from '../../model/volumes/resolve-claim.ts';
import { serviceKey } from '../revisions.ts';
import { mountedData, type Survey } from './data-survey.ts';
import { isSameProject } from './same-project.ts';

const SHOWN = 3;
/** Ends the name of a relative bind's volume, and depends on the stack. */
const PATH_HASH = /-[0-9a-f]{8}$/;

/** For a new stack. A deploy under another stack's name replaces its services, so it must have none, or the same. */
export function* formerStackWarnings(
  stack: string,
  survey: Survey,
  isAdmin: boolean,
): Steps<string[]> {
  const { tx } = survey;
  const byStack = groupBy(
    yield* namesakeVolumes(stack, survey),
    ({ stamp }) => stamp?.origin?.stack ?? '',
  );
  const warnings: string[] = [];
  for (const [former, claims] of [...byStack].sort(([a], [b]) => a.localeCompare(b))) {
    const isRemoved = tx.find('service', { stack: former }).length === 0;
    // The comparison would confirm a deployer's guess at another stack's secrets.
    if (!isRemoved && !(isAdmin && (yield* isSameProject(tx, stack, former)))) continue;
    const names = truncatedList(claims.map((claim) => claimName(tx, claim)).sort(), SHOWN);
    warnings.push(
      `stack ${stack} is new, and does not use the data of the ${isRemoved ? 'removed' : 'identical'} stack ${former} (${names}): if you renamed that project's directory, deploy with "-p ${former}"`,
    );
    if (warnings.length === SHOWN) break;
  }
  return warnings;
}

/** The volumes that other stacks have under the same service and volume keys as an empty one of `stack`. */
function* namesakeVolumes(stack: string, survey: Survey): Steps<VolumeClaim[]> {
  const { tx, services } = survey;
  const mounted = yield* mountedData(survey);
  const empty = new Set<string>();
  for (const volume of mounted.keys()) {
    if (tx.find('claim', { volume }).length === 0) empty.add(volume.replace(PATH_HASH, ''));
    yield;
  }
  const keys = new Set(services.map(({ name }) => serviceKey(stack, name)));
  const left: VolumeClaim[] = [];
  for (const claim of [...tx.all('claim')]) {
    yield;
    const { volume, stamp } = claim;
    const former = stamp?.origin?.stack;
    if (!former || former === stack || !volume.startsWith(`${former}_`)) continue;
    if (mounted.has(volume) || copyState(claim) !== 'current' || stamp.isRemote) continue;
    const successor = `${stack}${volume.slice(former.length)}`;
    // The plan does not know the volumes of an image yet.
    const startsEmpty = stamp.target
      ? tx.find('claim', { slotVolumesOf: successor.slice(0, successor.lastIndexOf('.')) })
          .length === 0
      : empty.has(successor.replace(PATH_HASH, ''));
    if (startsEmpty && stamp.users.some(({ service }) => keys.has(serviceKey(former, service))))
      left.push(claim);
  }
  return left;
}
