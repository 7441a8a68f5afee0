// Applies a migration record to a spec of `docker stack deploy`, which has resolved the relative paths.

import { posix } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Mount, ServiceSpec } from '../api/docker/service-spec.ts';
import { STACK_IMAGE_LABEL, STACK_LABEL } from '../api/stacks/stack.ts';
import { compact } from '../base/compact.ts';
import { cleanPath } from '../data/names.ts';
import { withMigratedIdentity } from './migrated-identity.ts';
import {
  contains,
  copyMount,
  hasProjectFiles,
  isCopy,
  nestedBinds,
  replacementOf,
} from './migrated-mounts.ts';
import { withMigratedPlacement } from './migrated-placement.ts';
import type { MigrationRecord } from './migration-record.ts';

const mountsOf = (spec: ServiceSpec | undefined) => spec?.TaskTemplate.ContainerSpec?.Mounts ?? [];

/** Changes only mounts, names, placement and replicas. An adaptation that `stored` has dropped stays dropped. */
export function adaptRedeploy(
  record: MigrationRecord,
  sent: ServiceSpec,
  stored: ServiceSpec | undefined,
): ServiceSpec {
  const container = sent.TaskTemplate.ContainerSpec;
  if (!container) return sent;
  const ContainerSpec = { ...container, Mounts: replacedMounts(record, sent, stored) };
  const isKept = (pin: string) =>
    !stored || stored.TaskTemplate.Placement?.Constraints?.includes(pin);
  const services = record.services.map((one) => ({ ...one, pins: one.pins.filter(isKept) }));
  // Docker records no platforms for some images, and another list would restart the tasks.
  const { ContainerSpec: before, Placement: placed } = stored?.TaskTemplate ?? {};
  const platforms = before?.Image === container.Image && {
    Placement: compact({ ...sent.TaskTemplate.Placement, Platforms: placed?.Platforms }),
  };
  const mounted = { ...sent, TaskTemplate: { ...sent.TaskTemplate, ContainerSpec, ...platforms } };
  const spec = withMigratedPlacement(withMigratedIdentity(mounted, record), {
    ...record,
    services,
    pins: record.pins?.filter(isKept),
  });
  const staysFinished =
    services.some(({ name, isFinished }) => isFinished && name === sent.Name) &&
    stored?.Mode?.Replicated?.Replicas === 0 &&
    runsSameProgram(sent, stored);
  return staysFinished ? { ...spec, Mode: stored.Mode } : spec;
}

function runsSameProgram(sent: ServiceSpec, stored: ServiceSpec): boolean {
  // An image that no registry has comes without a digest.
  const isPinned = sent.TaskTemplate.ContainerSpec?.Image.includes('@');
  const [a, b] = [sent, stored].map(({ Labels, TaskTemplate }) => {
    const { Image, Command, Args, Env } = TaskTemplate.ContainerSpec ?? {};
    return [isPinned ? Image : Labels?.[STACK_IMAGE_LABEL], Command, Args, Env];
  });
  return isDeepStrictEqual(a, b);
}

function replacedMounts(
  record: MigrationRecord,
  sent: ServiceSpec,
  stored: ServiceSpec | undefined,
): Mount[] {
  const [service, stack] = [sent.Name ?? '', sent.Labels?.[STACK_LABEL]];
  const targets = mountsOf(sent).map(({ Target = '' }) => cleanPath(Target));
  const nested: Mount[] = [];
  const declared = mountsOf(sent).map((mount) => {
    const { Type, Source, Target = '', ReadOnly } = mount;
    const isDropped =
      mountsOf(stored).some((one) => one.Source === Source) ||
      hasProjectFiles(stored, cleanPath(Target));
    if (Type !== 'bind' || isDropped) return mount;
    const bind = { source: sourcePath(record, service, mount), target: Target, readOnly: ReadOnly };
    const to = replacementOf(record, service, bind.source);
    if (!to) return mount;
    if (!isCopy(to)) return { ...mount, Source: to.hostPath };
    for (const inner of nestedBinds(record, service, bind, targets))
      nested.push(copyMount(stack, inner, inner.copy));
    return copyMount(stack, bind, to);
  });
  return [...declared, ...nested];
}

/** From another directory, a relative path keeps only its last name, and `.` not even that. */
function sourcePath(
  { binds, directory }: MigrationRecord,
  service: string,
  { Source = '', Target = '' }: Mount,
): string {
  const path = cleanPath(Source);
  const own = binds.find(
    (bind) => bind.service === service && bind.target === cleanPath(Target),
  )?.source;
  if (!own || binds.some(({ source }) => source === path)) return path;
  const mayBeProject = directory
    ? own === directory
    : binds.some(({ source }) => source !== own && contains(own, source));
  return mayBeProject || posix.basename(own) === posix.basename(path) ? own : path;
}
