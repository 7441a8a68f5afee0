// Data that is not copied: host paths, and volumes with driver options.
import type { NodeObject } from '../../../../common/api/docker/objects.ts';
import { shellWord } from '../../../../common/base/text.ts';
import type { Volume } from '../model.ts';
import { type DataPlan, locate, type VolumeCopy } from './data-plan.ts';
import { type DataUse, isWriting } from './data-uses.ts';
import type { Scope } from './scope.ts';
import { shouldServe } from './workloads.ts';

export function planDefinition(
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

export function planHostData(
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
  // Nothing tells shared storage from a copy that lacks the latest writes, so the writer stops first.
  if (choices.useExisting.includes(from.name) && !isChanging) {
    if (shouldServe(use.workload) && choices.start) plan.binds.push({ from, to });
    return;
  }
  const stop =
    isChanging && choices.start ? 'First stop the writer with --stop-source --no-start. ' : '';
  (choices.start && state !== 'finished' ? blockers : notes).add(
    `${name} mounts the host path ${from.text}, which is not copied. ${stop}Copy it to ${to.text} (rsync -aHAX --numeric-ids) or mount the same storage there, then add --use-existing ${shellWord(from.name)}`,
  );
}
