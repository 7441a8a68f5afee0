// Who may connect to a stack's published ports.
import type { Steps } from '../../../common/async/time-slices.ts';
import type { StackEntry } from '../../../proto/gen/swarm/stacks.ts';
import type { RollbackKind } from '../../admission/rollback-kind.ts';
import {
  keptAllowListWarnings,
  portsOf,
  withKeptAllowLists,
} from '../../admission/service/allow-lists.ts';
import { findByName } from '../../admission/stack/specs.ts';
import { openedPortWarnings } from '../../model/networks/open-ports.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { serviceOf } from '../../model/specs/stack-content.ts';
import { stackOf } from '../../store/index-keys.ts';
import type { PlanContext } from '../plan-context.ts';
import { portHolders } from './plan-service.ts';

/** The entries of an earlier revision, with the allow lists that a rollback does not undo. */
export function* withCurrentPortRules(
  { tx, stack }: PlanContext,
  restored: readonly StackEntry[],
  kind: RollbackKind,
): Steps<{ entries: StackEntry[]; warnings: string[] }> {
  const entries: StackEntry[] = [];
  const warnings: string[] = [];
  for (const entry of restored) {
    const service = serviceOf(entry);
    const previous = service.spec;
    if (!previous?.endpoint?.ports.length) {
      entries.push(entry);
      continue;
    }
    // A port that returns from another service of the stack brings its list along.
    const numbers = new Set(portsOf(previous).map(({ publishedPort }) => publishedPort));
    const returning = portHolders(tx, previous)
      .filter((holder) => stackOf('service', holder) === stack)
      .flatMap(({ spec }) => portsOf(spec))
      .filter(({ publishedPort }) => publishedPort > 0 && numbers.has(publishedPort));
    const own = portsOf(findByName(tx, 'service', nameOf(previous))?.spec);
    const spec = withKeptAllowLists(previous, [...returning, ...own], kind);
    entries.push({ ...entry, service: { ...service, spec } });
    warnings.push(...keptAllowListWarnings(previous, spec));
    yield;
  }
  return { entries, warnings };
}

/** A port that passes from one service of the stack to another was open before. */
export function* openedPorts(
  { tx, stack }: PlanContext,
  entries: readonly StackEntry[],
): Steps<string[]> {
  const before = tx.find('service', { stack }).map(({ spec }) => spec);
  const warningsOf = openedPortWarnings(tx, before, 'stack');
  const warnings: string[] = [];
  for (const { service } of entries) {
    warnings.push(...warningsOf(service?.spec));
    yield;
  }
  return warnings;
}
