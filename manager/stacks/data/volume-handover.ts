// Passes imported, restored and hand-made volumes to the stack that declares them. See docs/internals/volumes.md#ownership.

import type { Steps } from '../../../common/async/time-slices.ts';
import { truncatedList } from '../../../common/base/text.ts';
import { belongsTo } from '../../../common/data/volume-origin.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import { VOLUME_RECORD_LIMITS } from '../../../common/limits/volume-records.ts';
import type { StackSpec } from '../../../proto/gen/swarm/stacks.ts';
import type { VolumeAccess } from '../../../proto/gen/swarm/volume_access.ts';
import { auditChange } from '../../admission/audit.ts';
import { decodeCaller } from '../../admission/origin.ts';
import { isReservedBy, knownStacks, owns, scopeOf } from '../../admission/policy/scope.ts';
import type { ControlContext } from '../../admission/write.ts';
import { supportsLevel } from '../../model/nodes/cluster-level.ts';
import { describeOwner } from '../../model/owners.ts';
import { nameOf } from '../../model/specs/specs.ts';
import {
  accessOf,
  declaredOrigin,
  indexMounts,
  originsOf,
  usageOf,
} from '../../model/volumes/access.ts';
import {
  HANDOVER_FEATURE_LEVEL,
  isStrayCopy,
  knowsAllVolumes,
  setHandedOver,
  setVolumeOwner,
} from '../../model/volumes/ownership.ts';
import { restoreOf } from '../../model/volumes/restores.ts';
import type { ReadTx } from '../../store/types.ts';
import { mountedData, nodeNames, surveyData } from './data-survey.ts';

export interface HandoverPlan {
  /** By name, the `ownershipKey` that the plan saw. */
  readonly volumes: ReadonlyMap<string, string>;
  /** As warnings, which every client prints, also with `--quiet`. */
  readonly warnings: readonly string[];
}

export const NO_HANDOVERS: HandoverPlan = { volumes: new Map(), warnings: [] };

/** `tx` has the deploy's writes. */
export function* planVolumeHandovers(tx: ReadTx, spec: StackSpec): Steps<HandoverPlan> {
  if (!supportsLevel(tx, HANDOVER_FEATURE_LEVEL)) return NO_HANDOVERS;
  const stack = nameOf(spec);
  const index = indexMounts(tx);
  const volumes = new Map<string, string>();
  const warnings: string[] = [];
  for (const name of (yield* mountedData(yield* surveyData(tx, stack))).keys()) {
    yield;
    const access = name.startsWith(`${stack}_`) && accessOf(tx, name, index);
    const owners = access ? formerOwners(tx, access, stack) : [];
    if (!access || owners.length === 0) continue;
    const { uses, otherUse } = usageOf(tx, access, stack, index);
    const isExternal = uses.some(
      (use) => use.stack === stack && declaredOrigin(use.mount).stack !== stack,
    );
    if (isExternal || otherUse) continue;
    const obstacle = obstacleOf(tx, spec, access, owners);
    const [owner] = owners;
    if (obstacle) {
      warnings.push(
        `volume ${name} ${belongsTo(owner)}, and does not pass to stack ${stack}: ${obstacle}. An admin can run "swarmctl owner set volume ${name} --stack ${stack}"`,
      );
      continue;
    }
    const nodes = truncatedList(
      nodeNames(tx, tx.find('claim', { volume: name })),
      CLUSTER_LIMITS.plannedNodes.max,
    );
    const from = owner === stack ? 'its restorer' : describeOwner(owner || undefined);
    warnings.push(
      `volume ${name} on ${nodes} passes from ${from} to stack ${stack}: the stack's backups will cover it, and "swarmctl stack down --volumes" will delete it`,
    );
    volumes.set(name, ownershipKey(tx, name));
    // One transaction has a limited size. The next deploy passes the rest.
    if (volumes.size === VOLUME_RECORD_LIMITS.addedMounts.max) break;
  }
  return { volumes, warnings };
}

/** Follows the revision's commit, so that a refused deploy passes nothing. */
export async function handOverVolumes(
  context: Pick<ControlContext, 'store' | 'origin'>,
  stack: string,
  { volumes }: HandoverPlan,
): Promise<void> {
  if (volumes.size === 0) return;
  await context.store.update((tx) => {
    // An admin may have assigned, shared or removed one since the plan.
    const unchanged = [...volumes.keys()].filter(
      (name) => ownershipKey(tx, name) === volumes.get(name),
    );
    for (const name of unchanged) {
      setVolumeOwner(tx, name, stack);
      setHandedOver(tx, name, true);
    }
    auditChange(context, tx, {
      detail: `takes over volumes: ${unchanged.join(', ')}`,
      isPartial: true,
    });
  });
}

/** Empty if there is nothing to pass, or an admin has chosen the owner. Driver options can reach the host. */
function formerOwners(tx: ReadTx, access: VolumeAccess, stack: string): string[] {
  const origins = originsOf(tx, access.id);
  if (origins.length === 0 || origins.some(({ hasOptions }) => hasOptions)) return [];
  const all = access.coversAllCopies ? [] : [access, ...origins].map((one) => one.stack);
  const others = [...new Set(all)].filter((one) => one !== stack);
  return others.length === 0 && access.isHandedOver === false ? [access.stack] : others;
}

function obstacleOf(
  tx: ReadTx,
  spec: StackSpec,
  access: VolumeAccess,
  owners: readonly string[],
): string | undefined {
  const stack = nameOf(spec);
  const scope = spec.caller && scopeOf(tx, decodeCaller(spec.caller));
  // A grant is not enough: it lets a deployer mount the volume, but not delete it or its backups.
  if (scope && !owners.every((owner) => owns(scope, owner || undefined)))
    return `user ${scope.caller.Name} does not own it`;
  const rival = knownStacks(tx, [stack]).find(
    (other) => other.length > stack.length && isReservedBy(other, access.id),
  );
  if (rival) return `its name is reserved for stack ${rival}`;
  if (owners.some((owner) => owner && owner !== stack && !isStrayCopy(tx, access, owner)))
    return 'it was created for another stack';
  if (restoreOf(tx, access.id)) return 'it is being restored';
  return knowsAllVolumes(tx) ? undefined : 'a node has not reported its volumes';
}

function ownershipKey(tx: ReadTx, name: string): string {
  const access = accessOf(tx, name, new Map());
  return JSON.stringify([
    access?.stack,
    access?.coversAllCopies,
    access?.overridesLabels,
    originsOf(tx, name),
  ]);
}
