import { isDeepStrictEqual } from 'node:util';
import { formatPolicyLabels } from '../../../common/data/backups/policy.ts';
import { HOOK_LABELS } from '../../../common/data/backups/policy-labels.ts';
import { policiesOf, type StoreChange } from '../../../manager/index.ts';
import type { ApiEvent } from './event-hub.ts';

/** The attributes are the settings now in effect, except hooks, which may contain credentials. */
export function policyEvents(
  change: StoreChange & { kind: 'protection' },
  timeMs: number,
): ApiEvent[] {
  const { id } = change.object;
  const labels = formatPolicyLabels(policiesOf(change.object));
  const before = change.type === 'update' ? formatPolicyLabels(policiesOf(change.old)) : {};
  if (isDeepStrictEqual(before, labels)) return [];
  const shown = Object.entries(change.type === 'remove' ? {} : labels).filter(
    ([key]) => !HOOK_LABELS.includes(key),
  );
  const attributes = { name: id, ...Object.fromEntries(shown) };
  return [{ type: 'volume', action: 'update', id, attributes, scope: 'swarm', timeMs }];
}
