// The settings of a stack's volumes that a rollback does not undo: they protect data, whichever release runs.
import { isDeepStrictEqual } from 'node:util';
import type { Steps } from '../../../common/async/time-slices.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import { type Labels, policyKindOf } from '../../../common/data/backups/policy-labels.ts';
import { WRITERS_LABEL } from '../../../common/data/volume-policy.ts';
import { Mount, type ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import type { StackEntry } from '../../../proto/gen/swarm/stacks.ts';
import type { UpdateConfig } from '../../../proto/gen/swarm/types.ts';
import type { RollbackKind } from '../../admission/rollback-kind.ts';
import { findByName } from '../../admission/stack/specs.ts';
import { hasHostPorts, replicasOf } from '../../model/specs/modes.ts';
import { mapContainers } from '../../model/specs/sidecars.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { serviceOf } from '../../model/specs/stack-content.ts';
import {
  isOnNodeDisk,
  labelledPolicy,
  servicePolicy,
  volumeMounts,
} from '../../model/volumes/local-volumes.ts';
import type { PlanContext } from '../plan-context.ts';

/** By their keys in a Compose file. Snapshot hooks are commands of one release, and roll back with it. */
const SETTINGS: Readonly<Record<string, (label: string) => boolean>> = {
  'x-writers': (label) => label === WRITERS_LABEL,
  'x-standby': (label) => policyKindOf(label) === 'standby',
  'x-backup': (label) => policyKindOf(label) === 'backup',
};

interface Use {
  readonly mount: Mount;
  readonly restored: ServiceSpec;
  readonly current: ServiceSpec | undefined;
}

/** The entries of an earlier revision, with the settings that its volumes have been given since. */
export function* withCurrentVolumeRules(
  { tx }: PlanContext,
  restored: readonly StackEntry[],
  kind: RollbackKind,
): Steps<{ entries: StackEntry[]; warnings: string[] }> {
  // An automatic rollback undoes one failed deploy, which these settings may have caused.
  if (kind === 'automatic') return { entries: [...restored], warnings: [] };
  const currentOf = (spec: ServiceSpec) => findByName(tx, 'service', nameOf(spec))?.spec;
  const uses = restored
    .flatMap((entry) => serviceOf(entry).spec ?? [])
    .flatMap((spec) =>
      volumeMounts(spec.task)
        .filter(({ source }) => source)
        .map((mount): Use => ({ mount, restored: spec, current: currentOf(spec) })),
    );
  const added = new Map<Mount, Labels>();
  const warnings: string[] = [];
  for (const [volume, own] of groupBy(uses, ({ mount }) => mount.source)) {
    for (const [key, belongs] of Object.entries(SETTINGS)) {
      const labelsOf = (mount: Mount | undefined) =>
        Object.entries(mount?.volumeOptions?.labels ?? {}).filter(([label]) => belongs(label));
      if (own.some(({ mount }) => labelsOf(mount).length > 0)) continue;
      if (own.every((use) => labelsOf(currentMount(use)).length === 0)) continue;
      if (!own.every(isPlacedAlike)) {
        warnings.push(`volume ${volume} loses its ${key}: that revision uses it differently`);
        continue;
      }
      for (const use of own) {
        const labels = Object.fromEntries(labelsOf(currentMount(use)));
        added.set(use.mount, { ...added.get(use.mount), ...labels });
      }
      warnings.push(`volume ${volume} keeps its ${key}: to end that, deploy without the key`);
    }
    yield;
  }
  const entries = restored.map((entry) => {
    const service = serviceOf(entry);
    const { spec } = service;
    if (!spec || !volumeMounts(spec.task).some((mount) => added.has(mount))) return entry;
    return { ...entry, service: { ...service, spec: withLabels(spec, currentOf(spec), added) } };
  });
  return { entries, warnings };
}

function currentMount({ mount, current }: Use): Mount | undefined {
  return volumeMounts(current?.task).find(({ source }) => source === mount.source);
}

/** If so, admission accepts the settings as it did before, and they cannot block the rollback. */
function isPlacedAlike(use: Use): boolean {
  const { restored, current } = use;
  const mount = currentMount(use);
  if (!current || !mount) return false;
  const traits = (spec: ServiceSpec, one: Mount) => [
    spec.mode?.$case,
    spec.task?.placement?.preferences ?? [],
    spec.task?.placement?.maxReplicas ?? 0,
    hasHostPorts({ spec }),
    servicePolicy({ spec }),
    labelledPolicy(one),
    isOnNodeDisk(one),
    one.target,
  ];
  const peak = (spec: ServiceSpec) => Math.max(1, spec.autoscale?.max ?? replicasOf(spec) ?? 1);
  return (
    isDeepStrictEqual(traits(restored, use.mount), traits(current, mount)) &&
    peak(restored) <= peak(current)
  );
}

function withLabels(
  spec: ServiceSpec,
  current: ServiceSpec | undefined,
  added: ReadonlyMap<Mount, Labels>,
): ServiceSpec {
  const labelled = mapContainers(spec, ({ mounts }) => ({
    mounts: mounts.map((mount) => {
      const labels = { ...mount.volumeOptions?.labels, ...added.get(mount) };
      const volumeOptions = { ...mount.volumeOptions, labels };
      return added.has(mount) ? Mount.fromPartial({ ...mount, volumeOptions }) : mount;
    }),
  }));
  if (!volumeMounts(spec.task).some((mount) => added.get(mount)?.[WRITERS_LABEL])) return labelled;
  // The revision says stop-first because its volume had one writer.
  const ordered = (config?: UpdateConfig, now?: UpdateConfig) =>
    config && now ? { ...config, order: now.order } : config;
  return {
    ...labelled,
    update: ordered(spec.update, current?.update),
    rollback: ordered(spec.rollback, current?.rollback),
  };
}
