import type { Finding } from '../../../../common/api/health/findings.ts';
import type { Steps } from '../../../../common/async/time-slices.ts';
import { plural } from '../../../../common/base/text.ts';
import { ownerEntries } from '../../../model/owner-entries.ts';
import type { ReadTx } from '../../../store/types.ts';
import { listOf, SWARM } from '../describe.ts';

/** Only users with a list of stacks are affected by an owner, so without them this is no warning. */
export function* ownerFindings(tx: ReadTx): Steps<Finding[]> {
  const entries = yield* ownerEntries(tx, true);
  if (entries.length === 0) return [];
  const hasScopedUsers = [...tx.all('user')].some(({ spec }) => spec?.stacks.length);
  return [
    {
      kind: 'owner-undecided',
      severity: hasScopedUsers ? 'warning' : 'info',
      object: SWARM,
      summary: `the owner of ${plural(entries.length, 'object')} is undecided`,
      details: [listOf(entries, ({ Kind, Name }) => `${Kind} ${Name}`)],
      advice:
        'List the reasons with "swarmctl owner ls --undecided", and confirm or change each owner.',
    },
  ];
}
