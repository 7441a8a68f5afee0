// The standby and backup policies in the mount labels of services.

import { isSwarmError } from '../../../../common/base/errors.ts';
import { hasHooks, parsePolicyLabels } from '../../../../common/data/backups/policy.ts';
import {
  hasPolicyLabels,
  isPolicyLabel,
  policyKindOf,
  withoutPolicyLabels,
} from '../../../../common/data/backups/policy-labels.ts';
import { WRITERS_LABEL } from '../../../../common/data/volume-policy.ts';
import type { Service } from '../../../../proto/gen/swarm/objects.ts';
import type { ProtectionSpec } from '../../../../proto/gen/swarm/protection.ts';
import type { Mount, ServiceSpec } from '../../../../proto/gen/swarm/specs.ts';
import { replicasOf } from '../../specs/modes.ts';
import { mapContainers } from '../../specs/sidecars.ts';
import { nameOf } from '../../specs/specs.ts';
import {
  firstTask,
  type LocalVolume,
  localVolumesOf,
  stableName,
  volumeMounts,
} from '../local-volumes.ts';
import { perNodeName } from './per-node.ts';

export interface Declaration {
  readonly service: Service;
  readonly volume: string;
  readonly policies: ProtectionSpec;
}

interface PolicyMount {
  readonly mount: Mount;
  readonly policies: ProtectionSpec;
}

const parsed = new WeakMap<ServiceSpec, readonly PolicyMount[]>();

export function policyMounts(spec: ServiceSpec | undefined): readonly PolicyMount[] {
  if (!spec) return [];
  const mounts =
    parsed.get(spec) ?? volumeMounts(spec.task).flatMap((mount) => parseMount(spec, mount));
  parsed.set(spec, mounts);
  return mounts;
}

export function declaresPolicies({ spec }: Pick<Service, 'spec'>): boolean {
  return policyMounts(spec).length > 0;
}

export function declaresPerNodePolicies(service: Service): boolean {
  return policyMounts(service.spec).some(({ mount }) => perNodeName(service, mount));
}

export function slotDeclarations(service: Service, slot: number): Declaration[] {
  return policyMounts(service.spec).flatMap(({ mount, policies }) => {
    const volume = volumeOfMount(service, mount, slot)?.name ?? perNodeName(service, mount);
    return volume ? [{ service, volume, policies }] : [];
  });
}

/** Undefined if the slot does not claim the mount's volume. */
export function volumeOfMount(
  service: Service,
  mount: Mount,
  slot: number,
): LocalVolume | undefined {
  const task = { ...firstTask(service), slot };
  const name = stableName(mount, task);
  return localVolumesOf(service, task).find((volume) =>
    mount.source ? volume.name === name : volume.mount === mount,
  );
}

/** A service that is scaled to 0 still has its first slot. */
export function slotNumbers(service: Service, max: number): number[] {
  const mode = service.spec?.mode;
  const count =
    mode?.$case === 'replicatedJob'
      ? mode.replicatedJob.totalCompletions
      : replicasOf(service.spec);
  const { slot } = firstTask(service);
  return Array.from({ length: Math.min(count || 1, max) }, (_, index) => slot + index);
}

/** The mount as it matters to a task. Empty options are dropped, since the first label adds them. */
export function withoutMountPolicies(mount: Mount): Mount {
  if (!mount.volumeOptions) return mount;
  const { nocopy, subpath, driverConfig } = mount.volumeOptions;
  const labels = withoutPolicyLabels(mount.volumeOptions.labels);
  const isEmpty = !nocopy && !subpath && !driverConfig && Object.keys(labels).length === 0;
  return { ...mount, volumeOptions: isEmpty ? undefined : { ...mount.volumeOptions, labels } };
}

/** Keeps empty options, which Compose gives every named volume: stored hashes cover them. */
export function withoutPolicies(spec: ServiceSpec): ServiceSpec {
  const hasAny = declaresPolicies({ spec }) || writersMounts(spec).length > 0;
  return hasAny ? withoutLabels(spec, isPolicyLabel) : spec;
}

/** For a job that is derived from the service: it writes on the same terms, and declares no copies. */
export function withoutProtection(spec: ServiceSpec): ServiceSpec {
  return declaresPolicies({ spec }) ? withoutLabels(spec, policyKindOf) : spec;
}

/** The mounts that have the label of `x-writers`, whatever its value. */
export function writersMounts(spec: ServiceSpec | undefined): Mount[] {
  return volumeMounts(spec?.task).filter(
    ({ volumeOptions }) => volumeOptions?.labels[WRITERS_LABEL] !== undefined,
  );
}

function withoutLabels(spec: ServiceSpec, isDropped: (label: string) => unknown): ServiceSpec {
  const stripped = (mount: Mount) => {
    const { source, volumeOptions: options } = mount;
    if (!options || !Object.keys(options.labels).some(isDropped)) return mount;
    if (!source) return withoutMountPolicies(mount);
    const kept = Object.entries(options.labels).filter(([key]) => !isDropped(key));
    return { ...mount, volumeOptions: { ...options, labels: Object.fromEntries(kept) } };
  };
  return mapContainers(spec, ({ mounts }) => ({ mounts: mounts.map(stripped) }));
}

/** Hooks run in the service that declares them, so a label cannot reach another owner's tasks. */
function parseMount(spec: ServiceSpec, mount: Mount): PolicyMount[] {
  const labels = mount.volumeOptions?.labels;
  if (!hasPolicyLabels(labels)) return [];
  try {
    const { snapshot, ...others } = parsePolicyLabels(labels);
    const service = hasHooks(snapshot) ? nameOf(spec) : '';
    return [{ mount, policies: { ...others, snapshot: snapshot && { ...snapshot, service } } }];
  } catch (error) {
    // Earlier releases stored these labels without validating them.
    if (isSwarmError(error)) return [];
    throw error;
  }
}
