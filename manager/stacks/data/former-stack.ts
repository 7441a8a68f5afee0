// A project's directory names its stack, and the stack names its volumes: after a rename, they start empty.

import type { Steps } from '../../../common/async/time-slices.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import { truncatedList } from '../../../common/base/text.ts';
import type { VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import { copyState } from '../../model/volumes/copy-state.ts';
import { claimName } from '../../model/volumes/resolve-claim.ts';
import { serviceKey } from '../revisions.ts';
import { mountedData, type Survey } from './data-survey.ts';

const SHOWN = 3;

/** For a new stack: warns of the volumes that the same services have under another stack's name. */
export function* formerStackWarnings(stack: string, survey: Survey): Steps<string[]> {
  const { tx, services } = survey;
  const mounted = yield* mountedData(survey);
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
      : mounted.has(successor) && tx.find('claim', { volume: successor }).length === 0;
    if (startsEmpty && stamp.users.some(({ service }) => keys.has(serviceKey(former, service))))
      left.push(claim);
  }
  return [...groupBy(left, ({ stamp }) => stamp?.origin?.stack ?? '')]
    .sort(([a], [b]) => a.localeCompare(b))
    .slice(0, SHOWN)
    .map(([former, claims]) => {
      const names = truncatedList(claims.map((claim) => claimName(tx, claim)).sort(), SHOWN);
      return `stack ${stack} is new, and does not use the data of stack ${former} (${names}): if this is that project, deploy it with "-p ${former}", or add "name: ${former}" to the file`;
    });
}
