// A node creates any volume that a task mounts, so a misspelt external name would run on empty data.

import type { Steps } from '../../../common/async/time-slices.ts';
import { failedPrecondition, type SwarmError } from '../../../common/base/errors.ts';
import { closestWord } from '../../../common/base/spelling.ts';
import { shellWord, truncatedList } from '../../../common/base/text.ts';
import { isBindName } from '../../../common/data/volume-stamp.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import { wording } from '../../../common/remedies/advise.ts';
import type { DeployStackRequest } from '../../../proto/gen/swarm/control.ts';
import type { VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import type { Mount, ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { hasStamps } from '../../model/volumes/copy-state.ts';
import { firstTask, stableName, volumeMounts } from '../../model/volumes/local-volumes.ts';
import { isTemplate, mayOverlap, volumeKey } from '../../model/volumes/named-mounts.ts';
import { recoveryRemedy } from '../../model/volumes/obstacles.ts';
import { slotCount } from '../../store/encoding/footprint.ts';
import type { ReadTx } from '../../store/types.ts';
import type { PlanContext } from '../plan-context.ts';

const NODES_SHOWN = 5;
/** No volume can exist before its task. */
const PER_TASK = /\.Task\.(ID|Name)/;

/**
 * Throws SWM_FAILED_PRECONDITION for an external volume that the stack starts to mount and no node has.
 * Returns warnings for those that only an older node could have.
 */
export function* checkExternalVolumes(
  { tx, stack }: PlanContext,
  { model, only, externalVolumes }: DeployStackRequest,
): Steps<string[]> {
  if (externalVolumes.length === 0) return [];
  const unchecked = new Set(externalVolumes.filter((name) => !PER_TASK.test(name)));
  for (const { spec } of tx.find('service', { stack }))
    for (const { source } of volumeMounts(spec?.task)) unchecked.delete(source);
  const older = [...tx.all('node')]
    .filter(({ id, description }) => description && !hasStamps(tx, id))
    .map(({ id }) => nodeName(tx, id));
  const warnings = new Set<string>();
  for (const { key, spec, preStart } of model?.services ?? []) {
    if (!spec || (only.length > 0 && !only.includes(key))) continue;
    const mounts = [...volumeMounts(spec.task), ...preStart.flatMap((step) => step.mounts)];
    for (const mount of mounts.filter(({ source }) => unchecked.has(source))) {
      const name = namesOf(spec, mount).find((one) => !exists(tx, one));
      yield;
      if (name === undefined) continue;
      if (older.length === 0) throw missingVolume(tx, spec, name);
      warnings.add(
        `external volume ${name} was not found, and starts empty unless it is on ${truncatedList(older.sort(), NODES_SHOWN)}: nodes report their volumes once they and all managers run 0.3.0 or later`,
      );
    }
  }
  return [...warnings];
}

/** The name for each slot. A name that depends on the node stays a template. */
function namesOf(spec: ServiceSpec, mount: Mount): string[] {
  const first = firstTask({ id: '', spec });
  const key = volumeKey(mount.source, spec.annotations);
  const count = isTemplate(key) ? slotCount(spec) : 1;
  if (count === undefined) return [key];
  const length = Math.min(Math.max(1, count), CLUSTER_LIMITS.plannedSlots.max);
  const nameAt = (index: number) => stableName(mount, { ...first, slot: first.slot + index });
  return [...new Set(Array.from({ length }, (_, index) => nameAt(index) ?? key))];
}

function exists(tx: ReadTx, name: string): boolean {
  const copies = isTemplate(name)
    ? [...tx.all('claim')].filter(({ volume }) => mayOverlap(name, volume))
    : tx.find('claim', { volume: name });
  return copies.some((claim) => isAwaited(tx, claim));
}

/** A task runs with this copy, or waits for it while its node is down or its data is missing. */
function isAwaited(tx: ReadTx, { owners, isMissing, nodeId }: VolumeClaim): boolean {
  return owners.length > 0 || (!isMissing && tx.get('node', nodeId) !== undefined);
}

function missingVolume(tx: ReadTx, spec: ServiceSpec, name: string): SwarmError {
  const known = [...tx.all('claim')]
    .filter((claim) => !isBindName(claim.volume) && isAwaited(tx, claim))
    .map(({ volume }) => volume)
    .sort();
  // Compose prefixes the volumes of a project with its name, but not external ones.
  const closest = closestWord(name, known) ?? known.find((one) => one.endsWith(`_${name}`));
  const silent = [...tx.all('node')]
    .filter(({ volumesUnreported }) => volumesUnreported)
    .map(({ id }) => nodeName(tx, id));
  const recovery = recoveryRemedy(tx, name);
  const create = `swarmctl volume create ${isTemplate(name) ? 'NAME' : shellWord(name)}`;
  const hints = [
    closest && `Did you mean ${closest}?`,
    silent.length > 0 &&
      `It may be on ${truncatedList(silent.sort(), NODES_SHOWN)}, whose volumes are not reported yet: try again once connected.`,
    recovery && `If it was lost, ${wording(recovery)}.`,
    `To start with an empty volume, run "${create}" on the node that is to have it.`,
  ];
  return failedPrecondition(
    `service ${nameOf(spec)}: external volume ${name} not found`,
    hints.filter(Boolean).join(' '),
  );
}
