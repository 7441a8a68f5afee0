// The plan of the way back. While a used copy exists here it has the data; once it is gone, the source has.

import type { NodeObject, ServiceObject } from '../../../../common/api/docker/objects.ts';
import type { Mount } from '../../../../common/api/docker/service-spec.ts';
import { STACK_LABEL } from '../../../../common/api/stacks/stack.ts';
import { groupBy } from '../../../../common/base/group-by.ts';
import { shellWord } from '../../../../common/base/text.ts';
import { isBindName, slotVolumeName } from '../../../../common/data/names.ts';
import { imageOf } from '../../../../common/docker/images/pin.ts';
import { hasProjectFiles } from '../../../../common/stacks/migrated-mounts.ts';
import { containerSpecsOf } from '../../../../common/workloads/options/sidecars.ts';
import { isWithin } from '../../../base/platform/paths.ts';
import { type Choices, LABELS, type Source, type Target } from '../model.ts';
import { namesOf, unitOf, type Writer } from '../plan/batch.ts';
import type { Location } from '../plan/data-plan.ts';
import { locate } from '../plan/data-plan.ts';
import { type DataUse, isChosen, isWriting, type Member, membersOf } from '../plan/data-uses.ts';
import { section, shownPlace } from '../plan/lines.ts';
import { findNode } from '../plan/nodes.ts';
import { isImported, isImportedStack, specAtTarget } from '../plan/objects.ts';
import { sourceOf } from '../plan/origins.ts';
import { selectServices } from '../plan/plan.ts';
import { listed, remarks, type Scope, unique } from '../plan/scope.ts';
import { hasStayedStopped } from '../plan/stopping.ts';
import { isUsed } from '../plan/volumes.ts';
import { mountsOf, pathOf, type Workload } from '../plan/workloads.ts';
import { writerOf } from './writers.ts';

export interface ReturnedCopy {
  /** As on the way in: `from` is at the source. */
  readonly from: Location;
  readonly to: Location;
  /** Something here can write to it. */
  readonly isWritable: boolean;
  /** Otherwise the source has the same data, or newer. */
  readonly hasWrites: boolean;
  /** Of a small host path, at the cutover. */
  readonly digest: string | undefined;
  /** The services only read it, but a user may have changed it. */
  readonly mayDiffer: boolean;
}

export interface BackPlan extends Pick<Scope, 'blockers' | 'notes'> {
  readonly title: string;
  readonly workloads: readonly Workload[];
  /** Those that run here, or whose stack does. */
  readonly imported: readonly Workload[];
  readonly copies: readonly ReturnedCopy[];
  /** Stopped at the source by the import. */
  readonly writers: readonly Writer[];
}

type Copy = Target['volumes'][number];

export function planBack(source: Source, target: Target, choices: Choices): BackPlan {
  const mapping = new Map<string, NodeObject>();
  const scope: Scope = { source, target, choices, mapping, ...remarks() };
  // The binds of a service without tasks are looked for on these nodes.
  for (const volume of target.volumes) {
    const from = sourceOf(scope, volume);
    if (from && isBindName(from.name))
      mapping.set(from.nodeId, findNode(target.nodes, volume.nodeId, 'target'));
  }
  const services = selectServices(source, choices);
  const all = membersOf(scope);
  const members = all.filter(({ workload }) => services.includes(workload.service));
  const workloads = members.map(({ workload }) => workload);
  const imported = workloads.filter((one) =>
    one.stack ? isImportedStack(scope, one.stack) : isImported(scope, one),
  );
  const leaving = target.services.filter(({ Spec }) =>
    imported.some(({ name, stack }) =>
      stack ? Spec.Labels?.[STACK_LABEL] === stack : Spec.Name === name,
    ),
  );
  for (const { Spec } of leaving.filter((one) => choices.exclude.includes(one.Spec.Name)))
    scope.blockers.add(`a stack goes back as a whole: omit --exclude ${Spec.Name}`);

  const copies = target.volumes.flatMap((volume) => {
    const from = destinationOf(scope, volume, members);
    const usesOf = (list: readonly Member[]) =>
      list.flatMap(({ uses }) => uses).filter((use) => from && isIn(use, from));
    const isOfStack = imported.some(({ stack }) => stack && stack === volume.Labels?.[STACK_LABEL]);
    if (
      !from ||
      !(usesOf(members).length > 0 || isOfStack || isChosen(scope, from.nodeId, from.name))
    )
      return [];
    if (
      !isBindName(from.name) &&
      !source.engines.get(from.nodeId)?.volumes.some(({ Name }) => Name === from.name)
    )
      return [];
    return planReturn(scope, { volume, from, uses: usesOf(all), leaving }) ?? [];
  });
  for (const [first, second] of groupBy(copies, ({ from }) => from.text).values()) {
    if (first && second)
      scope.blockers.add(
        `volumes ${first.to.text} and ${second.to.text} both came from ${first.from.text}: export and remove the one that is not to go back.`,
      );
  }
  for (const member of members) checkMember(scope, member, copies);
  noteLeftovers(scope, leaving, copies);
  refuseUnknownVolumes(scope, imported, copies);
  const writers = members.flatMap(
    (member) => writerOf(scope, member, imported.includes(member.workload)) ?? [],
  );
  const { blockers, notes } = scope;
  return {
    title: unique(workloads.map(unitOf)).join(' and '),
    workloads,
    imported,
    copies,
    writers,
    blockers,
    notes,
  };
}

export function backLines({
  title,
  imported,
  copies,
  writers,
  blockers,
  notes,
}: BackPlan): string[] {
  const units = unique(imported.map(unitOf));
  const steps = [
    ...units.map((unit) => `stop ${unit} here`),
    ...copies
      .filter(({ hasWrites }) => hasWrites)
      .map(
        ({ from, to }) =>
          `copy volume ${to.text} to ${shownPlace(from)}, whose files are moved aside, and verify it`,
      ),
    ...units.map((unit) => `remove ${unit} here`),
    ...copies.map(
      ({ to, mayDiffer }) =>
        `remove volume ${to.text}${mayDiffer ? ', if the source has its files' : ''}`,
    ),
    ...writers.map(({ workload }) => `start ${workload.name} at the source`),
  ];
  return section(`Plan for ${title}`, [
    ...(blockers.size > 0 ? [...blockers].map((text) => `BLOCKED: ${text}`) : steps),
    ...[...notes].map((text) => `Note: ${text}`),
  ]);
}

function isIn(use: DataUse, { nodeId, name }: Location): boolean {
  return use.nodeId === nodeId && isWithin(use.name, name);
}

/** `docker compose down` gives the next container another anonymous volume. */
function destinationOf(
  scope: Scope,
  volume: Copy,
  members: readonly Member[],
): Location | undefined {
  const origin = sourceOf(scope, volume);
  const successor = members
    .flatMap(({ uses }) => uses)
    .find(
      ({ workload, slot, mount, isAnonymous }) =>
        isAnonymous &&
        workload.replicas.length === 1 &&
        slotVolumeName({ service: workload.name, slot }, pathOf(mount)) === volume.Name,
    );
  return origin && successor ? locate(scope.source, successor.nodeId, successor.name) : origin;
}

function mountsIn(services: readonly ServiceObject[]): Mount[] {
  return services
    .flatMap(({ Spec }) => containerSpecsOf(Spec))
    .flatMap(({ Mounts = [] }) => Mounts);
}

function planReturn(
  scope: Scope,
  {
    volume,
    from,
    uses,
    leaving,
  }: { volume: Copy; from: Location; uses: readonly DataUse[]; leaving: readonly ServiceObject[] },
): ReturnedCopy | undefined {
  const { source, target, choices, blockers, notes } = scope;
  const { Name, Labels, Status } = volume;
  const to = locate(target, volume.nodeId, Name);

  if (Status?.State === 'stale') return void notes.add(`the stale copy ${to.text} stays here.`);
  if (Status?.State === 'moving')
    blockers.add(`volume ${to.text} is moving: wait for that to end.`);
  const readOnly = Labels?.[LABELS.readOnly];
  // A deploy has put the project's files in its place.
  const isSuperseded = ({ workload, mount }: DataUse) =>
    hasProjectFiles(specAtTarget(scope, workload), pathOf(mount));
  // A partial copy must never replace its source.
  const isWritable =
    readOnly !== 'partial' &&
    ((!readOnly && uses.some((use) => isWriting(use) && !isSuperseded(use))) ||
      (!readOnly && uses.length === 0 && isUsed(volume)) ||
      mountsIn(leaving).some(({ Source, ReadOnly }) => Source === Name && !ReadOnly));
  const other = target.services.find(
    (one) => !leaving.includes(one) && mountsIn([one]).some(({ Source }) => Source === Name),
  );
  if (other && !isWritable) return undefined;
  if (other)
    blockers.add(
      `service ${other.Spec.Name} also mounts ${Name} here: ${source.project ? 'remove its stack with "swarmctl stack rm", which keeps the data, and take that project back next' : 'select it too, or remove it'}.`,
    );
  const hasStarted = uses.some(({ workload }) => isImported(scope, workload));
  const hasWrites = isWritable && (isUsed(volume) || hasStarted);
  if (hasWrites) {
    const live = uses.filter((use) => isWriting(use) && use.workload.state === 'live');
    const discard = `To keep the source's data instead, remove the services here, and then: swarmctl volume rm ${to.text}`;
    const isDescendant = Labels?.[LABELS.writers] ? hasStayedStopped(source, volume) : hasStarted;
    if (live.length > 0)
      blockers.add(
        `both sides have written to ${Name}, and ${namesOf(live)} runs at the source. To bring back the data here, stop it there. ${discard}`,
      );
    else if (!isDescendant && !choices.useExisting.includes(Name))
      blockers.add(
        `${from.text} at the source may have writes that volume ${to.text} here lacks. To move them aside for the data here, add --use-existing ${Name}. ${discard}`,
      );
  }
  return {
    from,
    to,
    isWritable,
    hasWrites,
    digest: Labels?.[LABELS.files],
    mayDiffer: !isWritable && (isUsed(volume) || hasStarted || uses.length === 0),
  };
}

/** Blocks if the service has written data here that no copy brings back. */
function checkMember(scope: Scope, member: Member, copies: readonly ReturnedCopy[]): void {
  const { source, target, choices, blockers, notes } = scope;
  const { workload, uses } = member;
  const { name, stack, spec, state } = workload;
  const here = isImported(scope, workload) ? specAtTarget(scope, workload) : undefined;
  if (here || state === 'stopped') for (const text of member.blockers) blockers.add(text);

  const [ours, theirs] = [imageOf(here)?.image, imageOf(spec)?.image];
  const isBuilt = source.project && source.images.get(name)?.repoDigests.length === 0;
  if (ours && !isBuilt && !ours.startsWith(`${theirs}`))
    notes.add(
      `${name} runs ${ours} here, and returns to ${theirs}, which must be able to read the newer data.`,
    );
  const record = target.records.get(stack ?? '');
  for (const use of uses.filter((one) => isWriting(one) && one.kind !== 'remote')) {
    const path = pathOf(use.mount);
    const mount = here && mountsOf(here).find((one) => pathOf(one) === path);
    const copy = copies.find(({ from, isWritable }) => isWritable && isIn(use, from));
    const bound = record?.binds.find((one) => one.service === name && one.target === path)?.to;
    const device = use.volume?.Options?.['device'];
    const isOnHost = here
      ? device || mount?.Type === 'bind'
      : bound && 'hostPath' in bound && !record?.pending;
    if (isOnHost) {
      const at = locate(source, use.nodeId, device ?? use.name);
      if (!choices.useExisting.includes(at.name))
        blockers.add(
          `${name} writes to a host path here. Unless ${at.text} is the same storage, stop the service here and copy the files back (rsync -aHAX --numeric-ids). Then add --use-existing ${shellWord(at.name)}`,
        );
    } else if (mount?.Type === 'volume' && !mount.ReadOnly) {
      const isNamed = mount.Source && !mount.Source.includes('{{');
      if (!copy || (isNamed && mount.Source !== copy.to.name))
        blockers.add(
          `${name} has a volume at ${path} that did not come from the source. To leave it here, add --skip-data ${shellWord(`${name}:${path}`)}`,
        );
    }
  }
}

/** Without the stack's services, nothing tells whether another volume has taken the place of a copy. */
function refuseUnknownVolumes(
  { target, choices, blockers }: Scope,
  imported: readonly Workload[],
  copies: readonly ReturnedCopy[],
): void {
  const removed = imported
    .flatMap(({ stack }) => stack ?? [])
    .filter(
      (stack) =>
        !target.records.get(stack)?.pending &&
        !target.services.some(({ Spec }) => Spec.Labels?.[STACK_LABEL] === stack),
    );
  for (const { Name, Labels } of target.volumes.filter(isUsed)) {
    if (
      removed.includes(Labels?.[STACK_LABEL] ?? '') &&
      !choices.skipData.includes(Name) &&
      !copies.some(({ to }) => to.name === Name)
    )
      blockers.add(
        `the stack has also used volume ${Name}, which would not go back. To leave it here, add --skip-data ${Name}`,
      );
  }
}

function noteLeftovers(
  { source, notes }: Scope,
  leaving: readonly ServiceObject[],
  copies: readonly ReturnedCopy[],
): void {
  for (const text of source.project?.notes ?? []) notes.add(text);
  const added = leaving
    .map(({ Spec }) => Spec.Name)
    .filter((name) => !source.services.some(({ Spec }) => Spec.Name === name));
  if (added.length > 0)
    notes.add(`the source lacks the services ${listed(added)}, which are removed here too.`);
  const volumes = mountsIn(leaving)
    .flatMap(({ Type, Source }) =>
      Type === 'volume' && Source && !Source.includes('{{') ? Source : [],
    )
    .filter((name) => !copies.some(({ to }) => to.name === name));
  if (volumes.length > 0)
    notes.add(`these volumes stay here, and are not copied: ${listed(unique(volumes))}.`);
}
