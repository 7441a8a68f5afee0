// Where each piece of data goes, and whether the import may write there.

import { isDeepStrictEqual } from 'node:util';
import type { Mount, NodeObject } from '../../../../common/api/docker/objects.ts';
import { STACK_LABEL } from '../../../../common/api/stacks/stack.ts';
import { groupBy } from '../../../../common/base/group-by.ts';
import { shellWord } from '../../../../common/base/text.ts';
import { slotVolumeName } from '../../../../common/data/names.ts';
import { inheritedName } from '../../../../common/data/volume-archive.ts';
import { VOLUME_RECORD_LIMITS } from '../../../../common/limits/volume-records.ts';
import {
  hostnameOf,
  LABELS,
  nodeName,
  placeKey,
  serviceIdOf,
  type Volume,
  writesTo,
} from '../model.ts';
import {
  type DataPlan,
  emptyDataPlan,
  type Location,
  locate,
  type VolumeCopy,
} from './data-plan.ts';
import { type DataUse, dataUses, expandSource, isWriting } from './data-uses.ts';
import { checkOverlaps, isKeptPath } from './host-paths.ts';
import { isSchedulable } from './nodes.ts';
import { isImported } from './objects.ts';
import { copiesOf, originOf } from './origins.ts';
import { remarks, type Scope, unique } from './scope.ts';
import { hasStayedStopped } from './stopping.ts';
import { isLeftOut, mountsOf, pathOf, shouldServe, type Workload } from './workloads.ts';

/** `uses` are those of all services that share the data; `pending` those that the target still lacks. */
export function planData(
  scope: Scope,
  uses: readonly DataUse[],
  pending: readonly Workload[],
): DataPlan {
  const plan = emptyDataPlan();
  for (const sharers of groupBy(uses, placeKey).values()) {
    const use = sharers.find(({ workload }) => pending.includes(workload));
    const node = use && destinationOf(scope, use.nodeId);
    if (!use || !node) continue;
    const from = locate(scope.source, use.nodeId, use.name);
    const to = locate(scope.target, node.ID, targetName(use, node));
    if (use.volume || use.bind) refuseContainerWriters(scope, from);
    if (use.bind) checkOverlaps(scope, from, use.bind);
    const isTwin = (one: VolumeCopy) =>
      one.to.text === to.text && use.bind?.copy.digest && isDeepStrictEqual(one.bind, use.bind);
    if (plan.copies.some(isTwin)) continue;
    if (use.kind === 'local') plan.copies.push(planCopy(scope, use, sharers, { from, to }));
    else if (use.volume)
      planDefinition(
        scope,
        plan,
        use.volume,
        use.kind === 'host' ? [node] : scope.target.nodes.filter(isSchedulable),
        to.name,
      );
    const writer = sharers.find(
      (one) => isWriting(one) && one.workload.state === 'live' && pending.includes(one.workload),
    );
    if (use.kind === 'host') planHostData(scope, plan, writer ?? use, { from, to });
  }
  checkDestinations(scope, plan, uses);
  for (const workload of pending) refuseSkippedCopies(scope, plan, workload);
  return plan;
}

/** A volume that no service mounts. Nothing records its use at the target, so it is never replaced. */
export function planUnusedVolume(
  scope: Scope,
  plan: DataPlan,
  nodeId: string,
  volume: Volume,
): void {
  const node = destinationOf(scope, nodeId);
  if (!node) return;
  const [from, to] = [
    locate(scope.source, nodeId, volume.Name),
    locate(scope.target, node.ID, volume.Name),
  ];
  refuseContainerWriters(scope, from);
  const labels = {
    ...volume.Labels,
    [LABELS.origin]: originOf(scope, from),
    [LABELS.name]: to.name,
  };
  plan.copies.push({
    from,
    to,
    labels,
    action: 'fill',
    isServed: false,
    writers: [],
    hostnames: [],
  });
}

/** A deploy of a partly imported stack creates its other services with empty volumes. */
export function requireImportedData(scope: Scope, uses: readonly DataUse[]): void {
  const { mapping, target, choices, blockers } = scope;
  for (const use of uses.filter(({ kind }) => kind === 'local')) {
    const node = mapping.get(use.nodeId);
    const name = node && targetName(use, node);
    if (!name || choices.useExisting.includes(name)) continue;
    const copies = target.volumes.filter(({ Name }) => Name === name);
    if (copies.length > 0 && !copies.some(({ Labels }) => Labels?.[LABELS.origin]))
      blockers.add(
        `${use.workload.name} exists here, but its volume ${name} was not imported. To keep it, add --use-existing ${name}. To import it, remove that service and volume here.`,
      );
  }
}

/** The mount that keeps an anonymous volume. Declared, it lets the scheduler find the copy. */
export function keptMount({ workload: { name, spec, stack }, mount }: DataUse): Mount {
  const plain = mount.Source ? { Type: 'volume', Target: pathOf(mount) } : mount;
  if (stack) return plain;
  const slot = spec.Mode?.Replicated ? '-{{.Task.Slot}}' : '';
  return { ...plain, Source: `${name}${pathOf(mount).replace(/[^\w.]+/g, '-')}${slot}` };
}

/** Scaling leaves gaps in Docker's slots, while a new service counts from 1. */
function targetSlot(use: DataUse): number {
  const { replicas, spec } = use.workload;
  const count = spec.Mode?.Replicated?.Replicas || Infinity;
  const beyond = replicas.map(({ slot }) => slot).filter((slot) => slot > count);
  const gaps = replicas
    .map((_, index) => index + 1)
    .filter((slot) => !replicas.some((one) => one.slot === slot));
  return gaps[beyond.indexOf(use.slot)] ?? use.slot;
}

/** RabbitMQ and others find their data only under the host name that wrote it. */
function hostnamesOf(writers: readonly DataUse[]): string[] {
  const rows = writers.flatMap((use) => {
    const { name, replicas } = use.workload;
    const hostname = replicas.find(({ slot }) => slot > 0 && slot === use.slot)?.hostname;
    return hostname ? inheritedName(name, targetSlot(use), hostname) : [];
  });
  return unique(rows).slice(0, VOLUME_RECORD_LIMITS.writerNames.max);
}

function targetName(use: DataUse, node: NodeObject): string {
  const { workload, mount, bind } = use;
  if (bind) return bind.copy.volume;
  const slot = targetSlot(use);
  const { Source } = use.isAnonymous ? keptMount(use) : mount;
  return Source
    ? expandSource(workload, Source, slot, node)
    : slotVolumeName({ service: workload.name, slot }, pathOf(mount));
}

function planCopy(
  scope: Scope,
  use: DataUse,
  sharers: readonly DataUse[],
  ends: Pick<VolumeCopy, 'from' | 'to'>,
): VolumeCopy {
  const { target, blockers, choices } = scope;
  const origin = originOf(scope, ends.from);
  const { stack } = use.workload;
  const writers = sharers.filter(isWriting);
  const own = use.isAnonymous || use.bind ? stack && { [STACK_LABEL]: stack } : use.volume?.Labels;
  const copy = {
    ...ends,
    labels: {
      ...own,
      [LABELS.origin]: origin,
      [LABELS.name]: ends.to.name,
      ...(use.bind?.copy.isWritten === false && {
        [LABELS.readOnly]: use.bind.hidden.length > 0 ? 'partial' : 'whole',
      }),
    },
    isServed: sharers.some(({ workload }) => shouldServe(workload)),
    bind: use.bind,
    writers: writers
      .filter(({ workload }) => !isLeftOut(workload) || workload.replicas.length > 0)
      .map(({ workload }) => workload.service.ID),
    hostnames: hostnamesOf(writers),
  };
  const user = target.services.find(({ Spec }) =>
    mountsOf(Spec).some(({ Source }) => Source === ends.to.name),
  );
  const earlier = copiesOf(scope, ends.from);
  const used = earlier.find((volume) => user || isUsed(volume));
  if (!used) {
    if (user)
      blockers.add(
        `service ${user.Spec.Name} already mounts a volume ${ends.to.name} here: remove that service, or rename its volume.`,
      );
    // No service here will ever mark the volume of a finished job as used.
    const isUnmounted = sharers.every(({ workload }) => isLeftOut(workload));
    return { ...copy, action: isUnmounted ? 'fill' : 'replace' };
  }
  const to = locate(target, used.nodeId, used.Name);
  if (sharers.some((one) => isWriting(one) && ['live', 'idle'].includes(one.workload.state)))
    blockers.add(
      `volume ${to.text} has been used here, and the source may have newer data. To discard the copy here${user ? `, remove service ${user.Spec.Name}, and then` : ''}: swarmctl volume rm ${to.text}`,
    );
  // A deploy may have used an outdated copy, or the empty one that 0.4.0 left when interrupted.
  else if (
    !hasStayedStopped(scope.source, used) &&
    !choices.useExisting.includes(to.name) &&
    !sharers.some(({ workload }) => isImported(scope, workload))
  )
    blockers.add(
      `volume ${to.text} has been used here, and may lack data of the source. To keep it, add --use-existing ${to.name}. ${user ? `${user.Spec.Name} mounts it` : `To copy it again: swarmctl volume rm ${to.text}`}`,
    );
  return { ...copy, to, action: 'keep', isServed: false };
}

/** The scheduler finds data by name, so a volume of that name on any node matters. */
export function checkDestinations(
  scope: Scope,
  { copies, obsolete }: DataPlan,
  uses: readonly DataUse[],
): void {
  const { source, target, blockers } = scope;
  for (const [first, second] of groupBy(copies, ({ to }) => to.text).values()) {
    if (first && second)
      blockers.add(
        `volumes ${first.from.text} and ${second.from.text} would both become ${first.to.text}: add a node, or separate them with --node OLD=NEW.`,
      );
  }
  for (const volume of target.volumes) {
    const named = copies.filter(({ to }) => to.name === volume.Name);
    if (named.length === 0) continue;
    const at = locate(target, volume.nodeId, volume.Name);
    const origin = volume.Labels?.[LABELS.origin] ?? '';
    const planned = named.find(({ to }) => to.nodeId === volume.nodeId);
    if (planned?.labels[LABELS.origin] === origin) continue;
    const isRelocated = named.some(({ labels }) => labels[LABELS.origin] === origin);
    const isOfSharer =
      !planned && !isRelocated && uses.some((use) => originOf(scope, use) === origin);
    const isLeftover =
      origin.startsWith(`${source.cluster.ID}/`) &&
      !isUsed(volume) &&
      named.every(({ action }) => action === 'replace');
    // A global service that has run here has a volume of its own on each further node.
    const isOfGlobal =
      !planned &&
      named.every(({ action }) => action === 'keep') &&
      uses.some(({ name, workload }) => name === volume.Name && workload.spec.Mode?.Global);
    if (isOfSharer || isOfGlobal) continue;
    if (isLeftover) obsolete.push(at);
    else
      blockers.add(
        `volume ${at.text} exists here with other data. Back it up if you need it, then: swarmctl volume rm ${at.text}`,
      );
  }
}

/** A service that is to start without its data must not find an earlier copy of it. */
function refuseSkippedCopies(scope: Scope, { copies }: DataPlan, workload: Workload): void {
  const { choices, mapping, target, blockers } = scope;
  if (choices.skipData.length === 0) return;
  const unskipped = { ...scope, ...remarks(), choices: { ...choices, skipData: [] } };
  for (const use of dataUses(unskipped, workload)) {
    const node = mapping.get(use.nodeId);
    const name = node && targetName(use, node);
    if (copies.some(({ to }) => to.name === name)) continue;
    const copy = target.volumes.find(
      (one) => one.Name === name && one.Labels?.[LABELS.origin] && !isUsed(one),
    );
    if (copy)
      blockers.add(
        `${workload.name} would start with an earlier copy: swarmctl volume rm ${locate(target, copy.nodeId, copy.Name).text}`,
      );
  }
}

function refuseContainerWriters(
  { source, blockers }: Scope,
  { nodeId, name, text }: Location,
): void {
  for (const container of source.engines.get(nodeId)?.containers ?? []) {
    if (!serviceIdOf(container) && writesTo(container, name))
      blockers.add(
        `the ${source.project ? '' : 'standalone '}container ${container.Names[0]?.slice(1)} writes to ${text}: stop it.`,
      );
  }
}

function destinationOf(
  { source, mapping, blockers }: Scope,
  nodeId: string,
): NodeObject | undefined {
  const node = mapping.get(nodeId);
  if (node && isSchedulable(node)) return node;
  const cause = node ? `${hostnameOf(node)} takes no tasks` : 'no node here replaces it';
  blockers.add(
    `source node ${nodeName(source, nodeId)} has data, but ${cause}: choose one with --node OLD=NEW.`,
  );
  return undefined;
}

/** A volume without a status counts as used, since nothing says otherwise. */
export function isUsed({ Status }: Volume): boolean {
  return Status?.Users.length !== 0;
}

// Data that is not copied: host paths, and volumes with driver options.

function planDefinition(
  { target, blockers }: Scope,
  { definitions }: DataPlan,
  volume: Volume,
  nodes: readonly NodeObject[],
  name: string,
): void {
  for (const { ID } of nodes) {
    const to = locate(target, ID, name);
    const present = target.volumes.find(({ nodeId, Name }) => nodeId === ID && Name === name);
    if (present && present.Options?.['device'] !== volume.Options?.['device'])
      blockers.add(`volume ${to.text} exists here with other driver options: remove it.`);
    if (!present && !definitions.some((one) => one.to.text === to.text))
      definitions.push({ to, volume });
  }
}

function planHostData(
  scope: Scope,
  plan: DataPlan,
  use: DataUse,
  ends: Pick<VolumeCopy, 'from' | 'to'>,
): void {
  const { source, target, choices, blockers, notes } = scope;
  const device = use.volume?.Options?.['device'];
  const from = locate(source, ends.from.nodeId, device ?? ends.from.name);
  const to = locate(target, ends.to.nodeId, device ?? ends.to.name);
  const { name, state } = use.workload;
  const isChanging = isWriting(use) && state === 'live';
  for (const volume of copiesOf(scope, from)) {
    const at = locate(target, volume.nodeId, volume.Name);
    if (isUsed(volume))
      blockers.add(
        `the files of ${from.text} have been used here as volume ${at.text}: omit --use-existing ${shellWord(from.name)}, or go back with --back.`,
      );
    else plan.obsolete.push(at);
  }
  // Nothing tells shared storage from a copy that lacks the latest writes, so the writer stops first.
  if (isKeptPath(scope, from.name) && !isChanging) {
    if (shouldServe(use.workload) && choices.start) plan.binds.push({ from, to });
    return;
  }
  const stop =
    isChanging && choices.start ? 'First stop the writer: add --stop-source --no-start. ' : '';
  (choices.start && state !== 'finished' ? blockers : notes).add(
    `${name} mounts the host path ${from.text}, which is not copied. ${stop}Copy it to ${to.text} (rsync -aHAX --numeric-ids) or mount the same storage there, then add --use-existing ${shellWord(from.name)}`,
  );
}
