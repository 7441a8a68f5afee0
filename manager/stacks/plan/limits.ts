// Checks a plan as a whole against the stack's limits, and orders it so that no write exceeds them:
// a rollout can fail at any point, and what it has written stays.

import type { Steps } from '../../../common/async/time-slices.ts';
import { forbidden } from '../../../common/base/errors.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { EntryAdmission, type StackUse } from '../../../proto/gen/swarm/stack_limits.ts';
import type { StackEntry } from '../../../proto/gen/swarm/stacks.ts';
import { heldPortKey } from '../../admission/service/published-ports.ts';
import { growthOf, type Writes, writesOf } from '../../admission/stack/entry-writes.ts';
import { preStartName, preStartOf } from '../../admission/stack/pre-start.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { serviceOf } from '../../model/specs/stack-content.ts';
import {
  allowedUse,
  formatAmount,
  ownedSpec,
  useRefusal,
} from '../../model/stack-limits/headroom.ts';
import {
  DIMENSIONS,
  exceeds,
  maxUse,
  NO_USE,
  ownedServices,
  sumUse,
  totalUse,
  useChange,
  useFrom,
} from '../../model/stack-limits/use.ts';
import type { PlanContext } from '../plan-context.ts';
import { awaitedKeys, keyOf } from '../revisions.ts';
import type { Fate } from './handover.ts';
import { dependenciesFirst } from './order.ts';

/** By key. */
type Entries = ReadonlyMap<string, StackEntry>;

interface Budget {
  readonly allowed: StackUse;
  readonly before: StackUse;
  /** The limits, or the current use where that is higher. */
  readonly ceiling: StackUse;
  readonly removed: readonly Service[];
}

/** The entries with their `admission`. Throws SWM_PERMISSION_DENIED if the plan does not fit. */
export function* withinLimits(
  context: PlanContext,
  planned: Entries,
  fateOf: (name: string) => Fate,
): Steps<Entries> {
  const { tx, stack } = context;
  const entries = yield* withPortAdmission(context, planned);
  const allowed = allowedUse(tx, stack);
  if (!allowed) return entries;
  const before = totalUse(tx, ownedServices(tx, stack));
  const ceiling = maxUse(allowed, before);
  const all: Writes[] = [];
  for (const entry of entries.values()) {
    all.push(writesOf(context, withAdmission(entry, { ceiling })));
    yield;
  }
  const removed = removedServices(context, entries, fateOf);
  const specs = new Map<string, ServiceSpec | undefined>([
    ...removed.map(({ spec }) => [nameOf(spec), undefined] as const),
    ...all.flatMap((one) => one.specs).map((spec) => [nameOf(spec), spec] as const),
  ]);
  const refusal = useRefusal(tx, stack, specs);
  if (refusal) throw refusal;
  const ordered = exceeds(sumUse([before, growthOf(all)]), ceiling)
    ? yield* releasingFirst(context, all, { allowed, before, ceiling, removed })
    : all.map(({ entry }) => entry);
  return new Map(ordered.map((entry) => [keyOf(entry), entry]));
}

/** For the rehearsal, which writes a service before its steps. The plan has checked the real order. */
export function withoutCeiling(entry: StackEntry): StackEntry {
  return entry.admission?.ceiling
    ? withAdmission(entry, { ceiling: useFrom(() => Infinity) })
    : entry;
}

/** A renamed or replaced service keeps a port that a new one would not get. */
function* withPortAdmission(
  { tx, stack, hasVolumeRecords }: PlanContext,
  planned: Entries,
): Steps<Entries> {
  const held = tx
    .find('service', { stack })
    .flatMap((holder) =>
      (holder.endpoint?.ports ?? []).map((port) => ({ holder, port, key: heldPortKey(port) })),
    );
  const entries = new Map<string, StackEntry>();
  for (const [key, entry] of planned) {
    const { spec } = serviceOf(entry);
    const wanted = new Set(spec?.endpoint?.ports.map(heldPortKey));
    const holders = new Set(
      entry.portHolders.map((one) => nameOf(planned.get(one)?.service?.spec)),
    );
    const handsOver = ({ id, spec: other }: Service) =>
      entry.replacedIds.includes(id) ||
      holders.has(nameOf(other)) ||
      (nameOf(other) === nameOf(spec) && other?.mode?.$case !== spec?.mode?.$case);
    const heldPorts = held
      .filter((one) => wanted.has(one.key) && handsOver(one.holder))
      .map(({ port }) => port);
    // Older managers would drop the field.
    const isStored = hasVolumeRecords && heldPorts.length > 0;
    const admission = isStored ? EntryAdmission.fromPartial({ heldPorts }) : undefined;
    entries.set(key, { ...entry, admission });
    yield;
  }
  return entries;
}

/** The pruned services, and the jobs of pre-start steps that the plan does not have. */
function removedServices(
  { tx, stack }: PlanContext,
  entries: Entries,
  fateOf: (name: string) => Fate,
): Service[] {
  const deployed = new Set(
    [...entries.values()]
      .map(serviceOf)
      .flatMap(({ spec, preStart }) => [
        nameOf(spec),
        ...preStart.map((_, step) => preStartName(nameOf(spec), step)),
      ]),
  );
  return tx.find('service', { stack }).filter((service) => {
    const name = nameOf(service.spec);
    if (deployed.has(name) || !ownedSpec(tx, stack, name)) return false;
    const main = preStartOf(service) ?? name;
    return deployed.has(main) ? !service.oneOff : fateOf(main).kind === 'pruned';
  });
}

/** Makes growing services wait for shrinking ones. Removals come early only if that is not enough. */
function* releasingFirst(
  { tx, stack }: PlanContext,
  all: readonly Writes[],
  { allowed, before, ceiling, removed }: Budget,
): Steps<StackEntry[]> {
  const freed = sumUse(removed.map(({ spec }) => useChange(tx, spec, undefined)));
  const entries: StackEntry[] = [];
  const holders: string[] = [];
  let use = before;
  let removesFirst = false;
  let handovers = 0;
  for (const writes of shrinkingFirst(all)) {
    const { entry, changes } = writes;
    for (const change of changes) {
      use = sumUse([use, change]);
      if (!removesFirst && exceeds(use, ceiling)) {
        removesFirst = true;
        use = sumUse([use, freed]);
      }
      const over = DIMENSIONS.find((key) => use[key] > ceiling[key]);
      if (!over) continue;
      throw forbidden(
        `stack ${stack} is limited to ${formatAmount(over, allowed)} and uses ${formatAmount(over, before)}: the rollout needs ${formatAmount(over, use)} at service ${nameOf(entry.service?.spec)}, since dependencies and pre-start steps come first`,
        'Reduce the shrinking services first, in a deploy of its own.',
      );
    }
    if (grows(writes)) {
      const ids = removesFirst ? removed.map(({ id }) => id) : [];
      handovers += holders.length + ids.length;
      checkLimit(CLUSTER_LIMITS.stackHandovers, 'Services', handovers);
      const replacedIds = [...new Set([...entry.replacedIds, ...ids])];
      entries.push(
        withAdmission({ ...entry, replacedIds }, { limitHolders: holders, removesFirst }),
      );
    } else entries.push(entry);
    if (shrinks(writes)) holders.push(keyOf(entry));
    yield;
  }
  return entries;
}

/** In dependency order: what needs no growth, then the other shrinking services, then the rest. */
function shrinkingFirst(all: readonly Writes[]): Writes[] {
  const sorted = (list: readonly Writes[]) =>
    dependenciesFirst(new Map(list.map((one) => [keyOf(one.entry), one])), ({ entry }) =>
      awaitedKeys(entry),
    );
  const needsGrowth = new Set<string>();
  for (const one of sorted(all)) {
    if (grows(one) || awaitedKeys(one.entry).some((key) => needsGrowth.has(key)))
      needsGrowth.add(keyOf(one.entry));
  }
  const free = all.filter(({ entry }) => !needsGrowth.has(keyOf(entry)));
  return sorted([...free, ...all.filter(shrinks), ...all]);
}

function grows({ changes }: Writes): boolean {
  return changes.some((change) => exceeds(change, NO_USE));
}

function shrinks({ changes }: Writes): boolean {
  return changes.some((change) => exceeds(NO_USE, change));
}

export function withAdmission(entry: StackEntry, fields: Partial<EntryAdmission>): StackEntry {
  return { ...entry, admission: EntryAdmission.fromPartial({ ...entry.admission, ...fields }) };
}
