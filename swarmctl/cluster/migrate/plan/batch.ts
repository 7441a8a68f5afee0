// A batch is a stack or a lone service, together with those that share its data.

import { STACK_LABEL } from '../../../../common/api/stacks/stack.ts';
import { cleanPath } from '../../../../common/data/names.ts';
import type { MigrationRecord } from '../../../../common/stacks/migration-record.ts';
import type { SwarmObjects } from '../model.ts';
import type { DataPlan } from './data-plan.ts';
import { type DataUse, dataKey, isWriting, type Member } from './data-uses.ts';
import {
  attachmentsOf,
  isImported,
  isImportedStack,
  type ObjectPlan,
  planObjects,
  referencesOf,
} from './objects.ts';
import { planRecords } from './record.ts';
import { isOutdated } from './releases.ts';
import { listed, type Scope, unique } from './scope.ts';
import { planService, type ServicePlan } from './services.ts';
import { isElsewhere, type WayBack, wayBack } from './stopping.ts';
import { routeSuggestions } from './traefik.ts';
import { planData, requireImportedData } from './volumes.ts';
import { isLeftOut, shouldServe, type Workload } from './workloads.ts';

export interface Writer {
  readonly workload: Workload;
  readonly wayBack: WayBack;
}

export interface Batch extends ObjectPlan, DataPlan, Pick<Scope, 'blockers' | 'notes'> {
  readonly title: string;
  readonly services: readonly ServicePlan[];
  /** The data of those services. */
  readonly uses: readonly DataUse[];
  /** By stack. */
  readonly records: ReadonlyMap<string, MigrationRecord>;
  /** The names of the `services` that replace an earlier run's release. */
  readonly outdated: readonly string[];
  /** Services that an earlier run imported. They are only checked. */
  readonly present: readonly Workload[];
  /** Running at the source, or stopped there by an earlier run. */
  readonly writers: readonly Writer[];
  /** Writers keep running, so the copies are not final and no service is created. */
  readonly isRehearsal: boolean;
}

export const unitOf = ({ stack, name }: Workload): string =>
  stack ? `stack ${stack}` : `service ${name}`;

export function namesOf(items: readonly { readonly workload: Workload }[]): string {
  return listed(items.map(({ workload }) => workload.name));
}

export function batchesOf(members: readonly Member[]): Member[][] {
  let batches: { keys: Set<string>; members: Member[] }[] = [];
  const written = new Set(members.flatMap(({ uses }) => uses.filter(isWriting).map(dataKey)));
  for (const member of members) {
    const shared = member.uses.filter((use) => use.kind === 'local' || written.has(dataKey(use)));
    const keys = [unitOf(member.workload), ...shared.map(dataKey)];
    const joined = batches.filter((batch) => keys.some((key) => batch.keys.has(key)));
    batches = batches.filter((batch) => !joined.includes(batch));
    batches.push({
      keys: new Set([...keys, ...joined.flatMap((batch) => [...batch.keys])]),
      members: [...joined.flatMap((batch) => batch.members), member],
    });
  }
  return batches.map((batch) => batch.members);
}

/** `unselected` are the source's services that this run leaves alone. */
export function planBatch(
  scope: Scope,
  members: readonly Member[],
  unselected: readonly Member[],
): Batch {
  const { source, choices, blockers, notes } = scope;
  const mustStop = (member: Member) => isLiveWriter(scope, member);
  const imported = members.filter(({ workload }) => isPresent(scope, workload));
  const outdated = imported.filter((one) => !mustStop(one) && isOutdated(scope, one.workload));
  const present = imported.filter((one) => !outdated.includes(one));
  // The volumes of a finished job come along once, with the rest of its stack.
  const pending = members.filter(
    (one) => !present.includes(one) && !(isLeftOut(one.workload) && imported.length > 0),
  );
  for (const member of pending) {
    for (const text of member.blockers) blockers.add(text);
    for (const text of member.notes) notes.add(text);
  }
  const services = pending.flatMap(({ workload, uses }) =>
    isLeftOut(workload) ? [] : (planService(scope, workload, uses) ?? []),
  );
  for (const { workload } of members) {
    if (isLeftOut(workload) && !source.project)
      notes.add(
        `job ${workload.name} has ended, and is left out so that it does not run again. ${workload.stack ? 'A deploy that changes the stack, or names it with --service,' : 'Creating it here'} runs it.`,
      );
    for (const text of routeSuggestions(
      workload.spec,
      source.services.map(({ Spec }) => Spec),
    ))
      notes.add(text);
  }
  for (const { workload } of present.filter(mustStop)) {
    blockers.add(
      `${workload.name} was imported, but also runs at the source, so their data diverges. Stop it there; or, to import it again, remove ${unitOf(workload)} and its volumes here.`,
    );
  }
  for (const { workload } of pending.filter((one) => isElsewhere(scope, one.workload)))
    notes.add(
      `${workload.name} was stopped for a move to another cluster, which may have newer data.`,
    );
  for (const { uses } of present) requireImportedData(scope, uses);
  checkNeighbours(scope, pending, unselected);
  const uses = pending.flatMap((member) => member.uses);
  const records = planRecords(scope, members, pending, services);
  noteRemoved(scope, records);
  // The host may still change the files of a read-only bind.
  const copiesLiveBind = uses.some(({ bind, workload }) => bind && workload.state === 'live');
  const writers = members
    .filter((member) => mustStop(member) || member.workload.state === 'stopped')
    .map(({ workload, uses }) => ({ workload, wayBack: wayBack(source, workload, uses) }));
  return {
    title: unique(members.map(({ workload }) => unitOf(workload))).join(' and '),
    ...planObjects(
      scope,
      services.flatMap(({ workload }) => referencesOf(workload.spec)),
    ),
    ...planData(
      scope,
      [...members, ...unselected].flatMap(({ uses }) => uses),
      pending.map(({ workload }) => workload),
    ),
    services,
    uses,
    records,
    outdated: outdated.map(({ workload }) => workload.name),
    present: present.map(({ workload }) => workload),
    writers,
    isRehearsal: !choices.stopSource && (copiesLiveBind || pending.some(mustStop)),
    blockers,
    notes,
  };
}

/**
 * A Compose project stops as a whole, which frees its ports. So does a reader of part of a written
 * directory: it would not see the files that come back.
 */
function isLiveWriter({ source }: Scope, { workload, uses }: Member): boolean {
  const readsPart = ({ bind, mount, name }: DataUse) =>
    bind && cleanPath(mount.Source ?? '') !== name;
  return (
    workload.state === 'live' &&
    (Boolean(source.project) || uses.some(isWriting) || uses.some(readsPart))
  );
}

function noteRemoved({ source, target, notes }: Scope, records: Batch['records']): void {
  for (const { name } of [...records.values()].flatMap(({ services }) => services)) {
    const isIn = ({ services }: SwarmObjects) => services.some(({ Spec }) => Spec.Name === name);
    if (isIn(target) && !isIn(source))
      notes.add(
        `${name} is no longer at the source, but still runs here: deploy with --prune to remove it.`,
      );
  }
}

function isPresent(scope: Scope, workload: Workload): boolean {
  const { target, blockers } = scope;
  const { name, stack } = workload;
  const namesake = target.services.find(({ Spec }) => Spec.Name === name)?.Spec;
  const isOurs = isImported(scope, workload);
  const isForeignStack =
    stack &&
    !isImportedStack(scope, stack) &&
    target.services.some(({ Spec }) => Spec.Labels?.[STACK_LABEL] === stack);
  if (isForeignStack || (namesake && !isOurs))
    blockers.add(
      `${isForeignStack ? `stack ${stack}` : `service ${name}`} exists here, and was not imported from this swarm: remove it, or leave it out of the import.`,
    );
  return isOurs;
}

function checkNeighbours(
  { source, target, blockers, notes }: Scope,
  pending: readonly Member[],
  unselected: readonly Member[],
): void {
  const uses = pending.flatMap((member) => member.uses);
  for (const text of source.project?.notes ?? []) notes.add(text);
  for (const other of unselected.filter(({ workload }) => workload.state === 'live')) {
    const { name } = other.workload;
    for (const use of other.uses) {
      if (
        !uses.some(
          (one) =>
            dataKey(one) === dataKey(use) && (use.kind !== 'local' || one.nodeId === use.nodeId),
        )
      )
        continue;
      if (use.kind === 'local' && isWriting(use))
        blockers.add(
          `${name} also writes to ${use.name}, but is not selected: import both together (--${unitOf(other.workload)}), or stop it.`,
        );
      else notes.add(`${name} keeps using ${use.name} at the source.`);
    }
  }
  const isOn =
    (id: string) =>
    ({ workload }: Member) =>
      shouldServe(workload) && attachmentsOf(workload.spec).some(({ Target }) => Target === id);
  for (const { Id, Name, Driver } of source.networks) {
    if (Driver !== 'overlay' || !pending.some(isOn(Id))) continue;
    const behind = unselected
      .filter(isOn(Id))
      .map(({ workload }) => workload.name)
      .filter((name) => !target.services.some(({ Spec }) => Spec.Name === name));
    if (behind.length > 0)
      notes.add(
        `network ${Name} does not span both swarms. Unreachable until imported too: ${listed(behind)}.`,
      );
  }
}
