/** Converts `x-standby`, `x-backup`, `x-snapshot` and `x-writers` to mount labels. */

import type { Mount } from '../../../../common/api/docker/service-spec.ts';
import { compact } from '../../../../common/base/compact.ts';
import { parsePolicyLabels } from '../../../../common/data/backups/policy.ts';
import {
  POLICY_LABELS as LABELS,
  policyKindOf,
} from '../../../../common/data/backups/policy-labels.ts';
import { formatRetention } from '../../../../common/data/backups/retention.ts';
import { WRITERS_LABEL } from '../../../../common/data/volume-policy.ts';
import { formatDuration } from '../../../../common/formats/duration.ts';
import type * as Compose from '../../../compose/project.ts';
import { POLICY_KEYS, type VolumePolicies } from '../../../compose/volume-policies.ts';
import type { Report } from '../report.ts';
import type { ServiceScope, StackScope } from '../scope.ts';
import type { MigratedMount } from '../types.ts';

/** An entry of `volumes`. Its `owner` is another service if `volumes_from` has copied it. */
export interface Entry {
  readonly volume: MigratedMount;
  readonly owner: string;
  readonly report: Report;
}

const OF_HOOKS: readonly string[] = [LABELS.before, LABELS.after, LABELS.timeout];

/** `mounts` are those that the entry was converted to. */
export function withPolicies(
  scope: ServiceScope,
  entry: Entry,
  mounts: readonly Mount[],
): readonly Mount[] {
  const { stack } = scope;
  const { volume, report } = entry;
  const source = volume.type === 'volume' ? volume.source : undefined;
  const [inline] = POLICY_KEYS.filter((key) => volume[key]);
  if (source && inline) report.at(inline).refuse(`belongs on the top-level volume ${source}`);
  const declared = source ? stack.project.volumes?.[source] : volume;
  const at = source ? stack.report.at('volumes', source) : report;
  const key = POLICY_KEYS.find((one) => declared?.[one]);
  if (!declared || !key) return mounts;

  const mount = mounts.find(({ Type, Target }) => Type === 'volume' && Target === volume.target);
  if (!mount) return at.at(key).refuse('this mount is not a volume: use a named volume') ?? mounts;
  const labels = labelsOf(declared, at);
  const given = mount.VolumeOptions?.Labels ?? {};
  const repeated = Object.keys(labels).find((label) => label in given);
  if (repeated)
    at.at(`x-${policyKindOf(repeated) ?? 'writers'}`).refuse(
      `the volume also has the label ${repeated}; keep one`,
    );
  const users = source ? usersOf(stack, source) : new Map([[entry.owner, true]]);
  const runsHooks = hookService(declared, users, at.at('x-snapshot')) === scope.key;
  const own = Object.entries(labels).filter(
    ([label]) => label !== LABELS.service && (runsHooks || !OF_HOOKS.includes(label)),
  );
  const VolumeOptions = {
    ...mount.VolumeOptions,
    Labels: { ...given, ...Object.fromEntries(own) },
  };
  return mounts.map((one) => (one === mount ? { ...one, VolumeOptions } : one));
}

function labelsOf(declared: VolumePolicies, report: Report): Compose.Mapping {
  const { 'x-standby': standby, 'x-backup': backup, 'x-snapshot': snapshot } = declared;
  const duration = (ns: number | undefined) =>
    ns === undefined ? undefined : formatDuration(ns / 1e6);
  const checked = (key: string, settings: Record<string, string | undefined>): Compose.Mapping => {
    const labels = compact(settings) as Compose.Mapping;
    report.at(key).attempt(() => parsePolicyLabels(labels));
    return labels;
  };
  return {
    ...(declared['x-writers'] && { [WRITERS_LABEL]: declared['x-writers'] }),
    ...checked('x-standby', { [LABELS.standby]: duration(standby?.every) }),
    ...checked('x-backup', {
      [LABELS.backup]: backup?.target,
      [LABELS.schedule]: backup?.schedule,
      [LABELS.timezone]: backup?.timezone,
      [LABELS.keep]: backup?.keep && (formatRetention(backup.keep) || 'last=0'),
    }),
    ...checked('x-snapshot', {
      [LABELS.maxPause]: duration(snapshot?.max_pause),
      [LABELS.before]: JSON.stringify(snapshot?.before),
      [LABELS.after]: JSON.stringify(snapshot?.after),
      [LABELS.service]: snapshot?.service,
      [LABELS.timeout]: duration(snapshot?.timeout),
      [LABELS.mayShrink]: snapshot?.may_shrink?.toString(),
    }),
  };
}

/** The services of all profiles that mount a volume, and whether each writes to it. */
function usersOf({ project, loaded }: StackScope, source: string): Map<string, boolean> {
  const users = new Map<string, boolean>();
  for (const [key, { volumes = [] }] of Object.entries({
    ...project.services,
    ...loaded.disabledServices,
  })) {
    const mounts = volumes.filter((one) => one.type === 'volume' && one.source === source);
    if (mounts.length > 0)
      users.set(
        key,
        mounts.some((one) => !one.read_only),
      );
  }
  return users;
}

function hookService(
  declared: VolumePolicies,
  users: ReadonlyMap<string, boolean>,
  report: Report,
): string | undefined {
  const { before, after, service } = declared['x-snapshot'] ?? {};
  if (!before && !after) return undefined;
  const names = [...users.keys()].sort();
  const choices = names.join(' or ');
  if (service)
    return users.has(service)
      ? service
      : report.at('service').refuse(`expected a service that mounts the volume: ${choices}`);
  const writers = names.filter((name) => users.get(name));
  if (writers.length === 1) return writers[0];
  return report.refuse(
    `the volume has no single writer to run the hooks: set "service" to ${choices}`,
  );
}
