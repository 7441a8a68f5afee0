// Orders a rollout so that a service gets a port or writable data only after its holder released it.

import type { Steps } from '../../../common/async/time-slices.ts';
import { failedPrecondition, invalid } from '../../../common/base/errors.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import { MANY_WRITERS } from '../../../common/data/volume-policy.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { StackEntry, StackService } from '../../../proto/gen/swarm/stacks.ts';
import { preStartOf } from '../../admission/stack/pre-start.ts';
import { findByName } from '../../admission/stack/specs.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { serviceOf } from '../../model/specs/stack-content.ts';
import { stackOf } from '../../store/index-keys.ts';
import {
  describeWritten,
  heldData,
  sharesData,
  slotData,
  wantedData,
  writtenData,
} from '../data/writers.ts';
import type { PlanContext } from '../plan-context.ts';
import { keyOf } from '../revisions.ts';
import { entryPortHolders } from '../routes.ts';
import { WaitGraph } from './order.ts';
import { portHolders } from './plan-service.ts';

/** What a request does to a service of the stack that it does not deploy. */
export type Fate =
  | { readonly kind: 'pruned' }
  /** It left the file, and stays. */
  | { readonly kind: 'orphaned' }
  /** It is in the file, as `wanted` unless its profile is inactive. */
  | { readonly kind: 'skipped'; readonly wanted: StackService | undefined };

interface Scope extends PlanContext {
  /** By service name. */
  readonly deployed: ReadonlyMap<string, StackEntry>;
  readonly fateOf: (name: string) => Fate;
}

/** A service that writes to `data`, which the request does not ask of it. */
interface Release {
  readonly data: string;
  readonly holder: Service;
}

interface Handover {
  readonly entry: StackEntry;
  readonly ports: readonly Service[];
  readonly data: readonly Service[];
}

/** The entries by key, each with the services that it removes or waits for. Throws if a holder stays as it is. */
export function* withHandovers(
  context: PlanContext,
  entries: readonly StackEntry[],
  fateOf: Scope['fateOf'],
): Steps<Map<string, StackEntry>> {
  const deployed = new Map(entries.map((entry) => [nameOf(entry.service?.spec), entry]));
  const scope = { ...context, deployed, fateOf };
  const releases = groupBy(yield* releasesOf(scope), ({ data }) => data);
  const handovers: Handover[] = [];
  let count = 0;
  for (const entry of entries) {
    const data = dataHoldersOf(scope, entry, releases);
    count += data.length;
    checkLimit(CLUSTER_LIMITS.stackHandovers, 'Services', count);
    handovers.push({ entry, data, ports: portHoldersOf(scope, serviceOf(entry)) });
    yield;
  }
  const recreated = yield* holdersInCycles(scope, handovers);
  const isRemoved = ({ id, spec }: Service) => recreated.has(id) || !deployed.has(nameOf(spec));
  const awaited = (holders: readonly Service[]) =>
    holders.filter((holder) => !isRemoved(holder)).flatMap((holder) => keyIn(scope, holder) ?? []);
  const byKey = new Map<string, StackEntry>();
  for (const { entry, ports, data } of handovers) {
    const own = findByName(context.tx, 'service', nameOf(entry.service?.spec));
    const removed = [...ports, ...data, ...(own ? [own] : [])].filter(isRemoved);
    byKey.set(keyOf(entry), {
      ...entry,
      replacedIds: [...new Set(removed.map(({ id }) => id))],
      // Older managers would drop `dataHolders`.
      portHolders: awaited(context.hasVolumeRecords ? ports : [...ports, ...data]),
      dataHolders: context.hasVolumeRecords ? awaited(data) : [],
    });
    yield;
  }
  return byKey;
}

/**
 * The entries that a rollback restores. Release 0.2.0 recorded a renamed service under both names, so one
 * of the `orphans` must not become a second writer again.
 */
export function* withoutSecondWriters(
  { tx }: PlanContext,
  all: readonly StackEntry[],
  orphans: ReadonlySet<string>,
): Steps<{ entries: StackEntry[]; warnings: string[] }> {
  const writes = new Map<StackEntry, { name: string; data: string; isNew: boolean }[]>();
  for (const entry of all) {
    const name = nameOf(entry.service?.spec);
    const current = new Set(writtenData(findByName(tx, 'service', name)?.spec));
    const wanted = writtenData(entry.service?.spec);
    writes.set(
      entry,
      wanted.map((data) => ({ name, data, isNew: !current.has(data) })),
    );
    yield;
  }
  const listed = [...writes.values()].flat().filter(({ name }) => !orphans.has(name));
  const byData = groupBy(listed, ({ data }) => data);
  const entries: StackEntry[] = [];
  const warnings: string[] = [];
  for (const [entry, own] of writes) {
    const name = nameOf(entry.service?.spec);
    const [other] = (orphans.has(name) ? own : []).flatMap(
      ({ data, isNew }) => byData.get(data)?.find((one) => isNew || one.isNew) ?? [],
    );
    if (other) {
      warnings.push(
        `service ${name} is not restored: that revision did not deploy it, and service ${other.name} writes to its ${describeWritten(serviceOf(entry), other.data)}. To run both, deploy a file that has both`,
      );
    } else entries.push(entry);
    yield;
  }
  return { entries, warnings };
}

function* releasesOf(scope: Scope): Steps<Release[]> {
  const { tx, stack } = scope;
  const releases: Release[] = [];
  for (const holder of tx.find('service', { stack })) {
    const kept = new Set(keptData(scope, holder));
    for (const data of heldData(tx, holder)) if (!kept.has(data)) releases.push({ data, holder });
    yield;
  }
  return releases;
}

/** The data that the request wants an existing service, or the job of a pre-start step, to write to. */
function keptData({ deployed, fateOf }: Scope, holder: Service): string[] {
  const owner = preStartOf(holder);
  const name = owner ?? nameOf(holder.spec);
  const dataOf = (wanted: StackService) => (owner ? wantedData(wanted) : allData(wanted.spec));
  const entry = deployed.get(name);
  if (entry) return dataOf(serviceOf(entry));
  const fate = fateOf(name);
  if (fate.kind !== 'skipped') return [];
  return fate.wanted ? dataOf(fate.wanted) : allData(holder.spec);
}

function allData(spec: StackService['spec']): string[] {
  return [...writtenData(spec), ...slotData(spec)];
}

function dataHoldersOf(
  scope: Scope,
  entry: StackEntry,
  releases: ReadonlyMap<string, readonly Release[]>,
): Service[] {
  const { tx, deployed, fateOf } = scope;
  const service = serviceOf(entry);
  const name = nameOf(service.spec);
  const stored = findByName(tx, 'service', name);
  const current = new Set(allData(stored?.spec));
  const runsSteps = !scope.isRollback && entry.preStartHash !== stored?.stackStamp?.preStartHash;
  const wanted = [...(runsSteps ? wantedData(service) : []), ...allData(service.spec)];
  const holders = new Set<Service>();
  for (const { data, holder } of wanted.flatMap((one) => releases.get(one) ?? [])) {
    const other = nameOf(holder.spec);
    if (other === name || sharesData(data, service.spec, holder.spec)) continue;
    const fate = deployed.has(other) ? undefined : fateOf(other);
    const isRemoved = fate?.kind === 'pruned' || preStartOf(holder) !== undefined;
    // Services that share the data already hand nothing over.
    if (!isRemoved && current.has(data)) continue;
    if (!isRemoved && fate) {
      const problem = `service ${name} would write to ${describeWritten(service, data)} while service ${other} still does`;
      throw failedPrecondition(
        `${problem}: ${remedy(other, fate)}`,
        `Two writers can corrupt the data. To share it, mount it in both services in the file, or first deploy with ${MANY_WRITERS}.`,
      );
    }
    holders.add(holder);
  }
  return [...holders];
}

function portHoldersOf({ tx, stack, deployed, fateOf }: Scope, { spec }: StackService): Service[] {
  const isMember = (one: Service) => stackOf('service', one) === stack;
  const holders = portHolders(tx, spec).filter(isMember);
  for (const other of holders.map((holder) => nameOf(holder.spec))) {
    if (deployed.has(other) || fateOf(other).kind === 'pruned') continue;
    const problem = `service ${nameOf(spec)} publishes a port that service ${other} still holds`;
    throw invalid(`${problem}: ${remedy(other, fateOf(other))}`);
  }
  // The rehearsal reports a clash with a service that stays as it is.
  const isChanged = (name: string) => deployed.has(name) || fateOf(name).kind === 'pruned';
  const onEntryPorts = entryPortHolders(tx, spec).filter(
    (one) => isMember(one) && isChanged(nameOf(one.spec)),
  );
  return [...new Set([...holders, ...onEntryPorts])];
}

export function remedy(holder: string, fate: Fate): string {
  if (fate.kind !== 'skipped') return `deploy with --prune to remove ${holder} first`;
  return fate.wanted
    ? `deploy that one too, with --service ${fate.wanted.key}`
    : `remove it with "swarmctl service rm ${holder}"`;
}

/** The IDs of the holders that cannot be updated first, because they wait for their own successor. */
function* holdersInCycles(scope: Scope, handovers: readonly Handover[]): Steps<Set<string>> {
  const graph = new WaitGraph();
  for (const { entry, ports } of handovers) {
    for (const { key } of serviceOf(entry).dependsOn) graph.add(keyOf(entry), key);
    for (const key of ports.flatMap((one) => keyIn(scope, one) ?? [])) graph.add(keyOf(entry), key);
  }
  const ids = new Set<string>();
  for (const { entry, data } of handovers.filter((one) => one.data.length > 0)) {
    const waiters = graph.waitersOf(keyOf(entry));
    for (const holder of data) {
      const key = keyIn(scope, holder);
      if (key === undefined || ids.has(holder.id)) continue;
      if (waiters.has(key)) ids.add(holder.id);
      else graph.add(keyOf(entry), key);
    }
    yield;
  }
  return ids;
}

function keyIn({ deployed }: Scope, { spec }: Service): string | undefined {
  return deployed.get(nameOf(spec))?.service?.key;
}
