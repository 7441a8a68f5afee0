// How a writer is stopped at the source, and how it starts there again with its data.

import type { ServiceObject, ServiceSpec } from '../../../../common/api/docker/objects.ts';
import { shellWord } from '../../../../common/base/text.ts';
import { DOCKER_SOCKETS } from '../../../../common/stacks/migrated-mounts.ts';
import { LABELS, nodeName, type Source, type Volume } from '../model.ts';
import type { DataUse } from './data-uses.ts';
import { isWriting } from './data-uses.ts';
import { confineTo, satisfies } from './nodes.ts';
import { attachmentsOf } from './objects.ts';
import { listed, type Scope, shortDigest, unique } from './scope.ts';
import {
  constraintsOf,
  mountsOf,
  type ReturnRecord,
  STOP_CONSTRAINT,
  type StopRecord,
  type Workload,
  withConstraints,
  withHostname,
  withMounts,
} from './workloads.ts';

export interface WayBack {
  readonly spec: ServiceSpec;
  /** The `docker` command that has the effect of `spec`. */
  readonly command: string;
  /** Set if Docker cannot give each replica its data back; a user then decides. */
  readonly caveat?: string;
}

/** One update both stops the service and records how it ran. */
export function stoppedSpec({ spec, replicas }: Workload, target?: string): ServiceSpec {
  const record: StopRecord = { target, count: spec.Mode?.Replicated?.Replicas, replicas };
  const labelled = {
    ...spec,
    Labels: { ...spec.Labels, [LABELS.stopped]: JSON.stringify(record) },
  };
  return spec.Mode?.Replicated
    ? { ...labelled, Mode: { Replicated: { Replicas: 0 } } }
    : withConstraints(labelled, [...constraintsOf(spec), STOP_CONSTRAINT]);
}

/** Docker schedules without regard to volumes and makes new anonymous ones, so scaling up is not enough. */
export function wayBack(
  source: Source,
  { name, spec, replicas }: Workload,
  uses: readonly DataUse[],
): WayBack {
  const local = uses.filter(({ kind }) => kind !== 'remote');
  const homes = unique(local.map(({ nodeId }) => nodeId));
  const count = spec.Mode?.Replicated?.Replicas;
  const eligible = source.nodes.filter((node) => satisfies(node, constraintsOf(spec)));
  const pins = count === undefined ? [] : confineTo(eligible, homes);
  const anonymous = Object.entries(replicas.length === 1 ? (replicas[0]?.anonymous ?? {}) : {});
  const VolumeOptions = { Labels: { [LABELS.anonymous]: 'true' } };
  const mounts = anonymous.map(([Target, Source]) => ({
    Type: 'volume',
    Source,
    Target,
    VolumeOptions,
  }));
  const hostname =
    count === 1 && local.some(isWriting) && mayKeepHostname(source, spec)
      ? replicas[0]?.hostname
      : undefined;
  const added: ReturnRecord = { pins, hostname };
  const labelled = {
    ...(hostname ? withHostname(spec, hostname) : spec),
    Labels: { ...spec.Labels, [LABELS.returned]: JSON.stringify(added) },
  };
  const words = [
    ...(count === undefined ? ['--constraint-rm', STOP_CONSTRAINT] : ['--replicas', `${count}`]),
    ...pins.flatMap((pin) => ['--constraint-add', pin]),
    ...mounts.flatMap(({ Source, Target }) => [
      '--mount-add',
      `src=${Source},dst=${Target},volume-label=${LABELS.anonymous}=true`,
    ]),
    ...(hostname ? ['--hostname', hostname] : []),
    ...['--label-rm', LABELS.stopped, name],
  ];
  const unsure = local.filter((use) =>
    use.isAnonymous
      ? replicas.length > 1
      : count !== undefined && homes.length > 1 && use.mount.Source?.includes('.Task.'),
  );
  const copies = listed(unsure.map((use) => `${nodeName(source, use.nodeId)}/${use.name}`));
  return {
    spec: withMounts(withConstraints(labelled, [...constraintsOf(spec), ...pins]), mounts),
    command: `docker service update ${words.map(shellWord).join(' ')}`,
    ...(copies && {
      caveat: `Docker may start the replicas of ${name} with empty volumes. Copy their data into those from ${copies}.`,
    }),
  };
}

/** A client of the engine looks up its own container by its host name. */
function mayKeepHostname({ networks }: Source, spec: ServiceSpec): boolean {
  const isOnHost = attachmentsOf(spec).some(
    ({ Target }) => networks.find(({ Id }) => Id === Target)?.Name === 'host',
  );
  const usesEngine = mountsOf(spec).some(({ Source = '' }) => DOCKER_SOCKETS.includes(Source));
  return !spec.TaskTemplate.ContainerSpec?.Hostname && !isOnHost && !usesEngine;
}

/** Stays the same for as long as the service has not run. */
export function stopMark({ ID, Spec, PreviousSpec, Version }: ServiceObject): string {
  const record = Spec.Labels?.[LABELS.stopped];
  // Docker also raises the version for its own status, so that counts only after a user's update.
  const isUntouched = record && PreviousSpec && PreviousSpec.Labels?.[LABELS.stopped] !== record;
  return shortDigest([ID, isUntouched ? record : Version.Index]);
}

/** Whether the source's data is still what this copy started with. */
export function hasStayedStopped({ services }: Source, { Labels }: Volume): boolean {
  const marks = services.map(stopMark);
  return Labels?.[LABELS.writers]?.split(',').every((mark) => marks.includes(mark)) ?? false;
}

export function isElsewhere({ target }: Pick<Scope, 'target'>, { movedTo }: Workload): boolean {
  return movedTo !== undefined && movedTo !== target.cluster.ID;
}
