// Keeps a migrated service with its data.

import type { Mount, ServiceSpec } from '../api/docker/service-spec.ts';
import { bindName, cleanPath } from '../data/names.ts';
import { declaresManyWriters } from '../data/volume-policy.ts';
import { isCopy } from './migrated-mounts.ts';
import type { MigrationRecord } from './migration-record.ts';

const NAMES_NODE = /^\s*node\.(id|hostname)\s*==/i;

const normalized = (constraint: string) => constraint.replace(/\s/g, '').toLowerCase();

/** Replaces constraints, and adds pins and anonymous volumes. The binds of `spec` are replaced already. */
export function withMigratedPlacement(
  spec: ServiceSpec,
  record: MigrationRecord | undefined,
): ServiceSpec {
  const { ContainerSpec: container, Placement } = spec.TaskTemplate;
  if (!record || !container) return spec;
  const { pins = [], anonymous = [] } =
    record.services.find(({ name }) => name === spec.Name) ?? {};
  const declared = container.Mounts ?? [];
  const added = anonymous.filter(
    (path) => !declared.some(({ Target = '' }) => cleanPath(Target) === path),
  );
  const Mounts = [...declared, ...added.map((Target) => ({ Type: 'volume', Target }))];
  // A new or renamed service may name a source node too.
  const replacements = new Map(
    record.services
      .flatMap(({ constraints }) => constraints)
      .map(([from, to]) => [normalized(from), to]),
  );
  const written = (Placement?.Constraints ?? []).map(
    (one) => replacements.get(normalized(one)) ?? one,
  );
  const isPinned =
    !written.some((one) => NAMES_NODE.test(one)) &&
    declared.some((mount) => needsPin(mount, record));
  // Any constraint of the user's own ends those of the whole stack.
  const ofStack = written.length === 0 ? (record.pins ?? []) : [];
  const extra = [...new Set([...ofStack, ...(isPinned ? pins : [])])];
  const Constraints = [...written, ...extra.filter((pin) => !written.includes(pin))];
  const TaskTemplate = {
    ...spec.TaskTemplate,
    ...(added.length > 0 && { ContainerSpec: { ...container, Mounts } }),
    ...(Constraints.length > 0 && { Placement: { ...Placement, Constraints } }),
  };
  return { ...spec, TaskTemplate };
}

function needsPin(
  { Type, Source, ReadOnly, VolumeOptions }: Mount,
  { binds }: MigrationRecord,
): boolean {
  if (!Source) return false;
  if (Type === 'volume') return !declaresManyWriters(VolumeOptions?.Labels);
  const path = bindName(Source);
  return (
    path !== undefined && (!ReadOnly || binds.some(({ to }) => !isCopy(to) && to.hostPath === path))
  );
}
