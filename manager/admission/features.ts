import { DATA_PATH_FEATURE_LEVEL } from '../../common/api/cluster/data-path.ts';
import { RELEASES_FEATURE_LEVEL } from '../../common/api/workloads/releases.ts';
import { POLICY_LABELS } from '../../common/data/backups/policy-labels.ts';
import { LINEAGE_FEATURE_LEVEL } from '../../common/data/lineage.ts';
import { SEED_LABEL, WRITERS_FEATURE_LEVEL } from '../../common/data/volume-policy.ts';
import { SEED_FEATURE_LEVEL } from '../../common/data/volume-seed.ts';
import { uploadOwner } from '../../common/docker/images/uploaded-images.ts';
import { encryptionOf, VIP_OPTION } from '../../common/docker/networks/network-options.ts';
import { ALLOW_LISTS_FEATURE_LEVEL, hasAllowList } from '../../common/edge/allow-lists.ts';
import { RESPONSE_TIMEOUT_LABEL } from '../../common/edge/routes/response-timeout.ts';
import {
  ROUTE_LIFETIMES_FEATURE_LEVEL,
  ROUTES_FEATURE_LEVEL,
  type Route,
} from '../../common/edge/routes/route.ts';
import { hasSchedule } from '../../common/formats/cron/labels.ts';
import { LISTEN_TIMEOUT_LABEL } from '../../common/workloads/labels/listen-timeout.ts';
import { rebalancesAutomatically } from '../../common/workloads/labels/rebalance-label.ts';
import {
  INCLUDE_UNREADY_LABEL,
  includesUnready,
} from '../../common/workloads/labels/unready-tasks.ts';
import { HOOK_PHASES } from '../../common/workloads/options/hooks.ts';
import { SIDECARS_FEATURE_LEVEL } from '../../common/workloads/options/sidecars.ts';
import {
  SERVICE_OPTION_NAMES,
  type ServiceOptionName,
} from '../../common/workloads/options/table.ts';
import {
  SERVICE_POLICIES_FEATURE_LEVEL,
  type ServicePolicyName,
} from '../../common/workloads/policies/labels.ts';
import type { Network, Service } from '../../proto/gen/swarm/objects.ts';
import type { Driver, PortConfig } from '../../proto/gen/swarm/types.ts';
import { isEnlarged } from '../model/networks/networks.ts';
import { OWNED_KINDS } from '../model/owners.ts';
import { RESPONSES_FEATURE_LEVEL } from '../model/routes/response-check.ts';
import { containerOf, networksOf } from '../model/specs/specs.ts';
import {
  declaresPerNodePolicies,
  declaresPolicies,
} from '../model/volumes/copies/declared-policies.ts';
import { PER_NODE_FEATURE_LEVEL } from '../model/volumes/copies/per-node.ts';
import { manyWriterMounts, volumeMounts } from '../model/volumes/local-volumes.ts';
import type { Kind, ObjectTypes } from '../store/types.ts';
import { hasUnsafeInteger } from './field-limits.ts';
import { hasNewLogOption, isNewLogDriver } from './log-driver.ts';
import { usesVolumePolicies } from './service/volumes/policy.ts';

/** Something that a stored object can use, and that releases below `level` do not implement. */
export interface Feature {
  readonly level: number;
  /** `nodes` when agents or the data plane take part in it. */
  readonly scope: 'managers' | 'nodes';
  readonly kind: Kind;
  /** The subject of "… requires feature level 1". */
  readonly name: string;
  readonly isUsedBy: (object: ObjectTypes[Kind]) => boolean;
}

export const ROUTES: Feature = feature(
  ROUTES_FEATURE_LEVEL,
  'nodes',
  'service',
  'a route',
  ({ spec }) => Boolean(spec?.routing),
);

export const ALLOW_LISTS: Feature = feature(
  ALLOW_LISTS_FEATURE_LEVEL,
  'nodes',
  'service',
  'a port with allow=',
  anyPort(hasAllowList),
);

export const PER_NODE_BACKUPS: Feature = feature(
  PER_NODE_FEATURE_LEVEL,
  'nodes',
  'service',
  "a backup policy for a global service's volume",
  declaresPerNodePolicies,
);

export const POLICY_FEATURES: Readonly<Record<ServicePolicyName, Feature>> = {
  canary: feature(
    SERVICE_POLICIES_FEATURE_LEVEL,
    'nodes',
    'service',
    'a canary policy',
    ({ spec }) => Boolean(spec?.canary),
  ),
  autoscale: feature(
    SERVICE_POLICIES_FEATURE_LEVEL,
    'nodes',
    'service',
    'autoscaling',
    ({ spec }) => Boolean(spec?.autoscale),
  ),
};

/** Level 0 is release 582bb62b, level 1 is 333c462d, and levels 2 to 5 are 0.2.0 to 0.5.0. */
export const FEATURES: readonly Feature[] = [
  feature(1, 'nodes', 'network', 'an encrypted network', isEncrypted),
  feature(1, 'nodes', 'network', 'an overlay with IPv6', hasIpv6),
  feature(DATA_PATH_FEATURE_LEVEL, 'nodes', 'cluster', 'an encrypted data path', ({ spec }) =>
    Boolean(spec?.dataPath?.isEncrypted),
  ),
  feature(3, 'nodes', 'network', 'an enlarged ingress network', isEnlarged),
  feature(1, 'nodes', 'service', 'a port with ip= or iface=', anyPort(hasAddresses)),
  feature(1, 'nodes', 'service', 'a port with proxy-protocol', anyPort(hasProxyProtocol)),
  feature(1, 'nodes', 'service', 'a port with prefer=local', anyPort(prefersLocal)),
  ALLOW_LISTS,
  feature(1, 'managers', 'service', `the option ${VIP_OPTION}`, hasFixedVip),
  feature(2, 'managers', 'node', 'a graceful drain', ({ drain }) => drain !== undefined),
  feature(2, 'managers', 'task', 'a rebalance', ({ plannedMove }) => plannedMove !== undefined),
  feature(2, 'managers', 'service', 'automatic rebalancing', ({ spec }) =>
    rebalancesAutomatically(spec?.annotations?.labels),
  ),
  ...logFeatures('a log driver other than json-file', isNewLogDriver),
  ...logFeatures('a log size such as 1.5m, or a new log option', hasNewLogOption),
  feature(2, 'managers', 'service', 'a cron job', ({ spec }) =>
    hasSchedule(spec?.annotations?.labels),
  ),
  ...SERVICE_OPTION_NAMES.map((name) =>
    feature(optionLevel(name), 'nodes', 'service', `the container option ${name}`, hasOption(name)),
  ),
  feature(2, 'nodes', 'service', 'a tmpfs mount with options', hasTmpfsOptions),
  ...OWNED_KINDS.map((kind) =>
    feature(3, 'managers', kind, 'a change of ownership', ({ owner }) =>
      Boolean(owner?.isAssigned),
    ),
  ),
  feature(2, 'managers', 'stack', 'a stack', () => true),
  feature(3, 'managers', 'service', 'stopping a service', ({ stopped }) => Boolean(stopped)),
  feature(3, 'managers', 'service', 'restarting a service', ({ isRestart }) => Boolean(isRestart)),
  feature(3, 'nodes', 'service', 'a one-off job', ({ oneOff }) => Boolean(oneOff)),
  feature(3, 'managers', 'stackLimits', 'a stack limit', () => true),
  feature(2, 'managers', 'user', 'a user', () => true),
  feature(4, 'managers', 'user', 'a grant', ({ spec }) => Boolean(spec?.grants.length)),
  feature(4, 'managers', 'cluster', 'serving users without user-api-addr', ({ userPort }) =>
    Boolean(userPort),
  ),
  feature(2, 'managers', 'move', 'a volume move', () => true),
  feature(2, 'managers', 'webhook', 'a webhook', () => true),
  feature(3, 'managers', 'webhook', 'a webhook format', ({ spec }) => spec?.format !== undefined),
  feature(3, 'managers', 'service', 'a schedule with */N in one of two day fields', (service) =>
    Boolean(service.cronStatus?.vixieSchedules.length),
  ),
  feature(2, 'managers', 'hold', 'stopping the tasks of a volume', () => true),
  feature(2, 'managers', 'service', 'a volume policy', usesVolumePolicies),
  feature(
    3,
    'managers',
    'service',
    'a default volume policy',
    ({ volumeDefaults }) => volumeDefaults !== undefined,
  ),
  feature(3, 'managers', 'service', 'a listen timeout', ({ spec }) =>
    Boolean(spec?.annotations?.labels[LISTEN_TIMEOUT_LABEL]),
  ),
  feature(RESPONSES_FEATURE_LEVEL, 'managers', 'service', 'a response timeout', ({ spec }) =>
    Boolean(spec?.annotations?.labels[RESPONSE_TIMEOUT_LABEL]),
  ),
  PER_NODE_BACKUPS,
  feature(PER_NODE_FEATURE_LEVEL, 'managers', 'backupRun', 'a run for a per-node volume', (run) =>
    Boolean(run.copyOf || run.volumes.some(({ nodeId }) => nodeId)),
  ),
  feature(3, 'managers', 'move', 'a move of stamped volumes', ({ isStamped }) => isStamped),
  feature(2, 'nodes', 'service', `the label ${INCLUDE_UNREADY_LABEL}`, listsUnreadyTasks),
  feature(SEED_FEATURE_LEVEL, 'nodes', 'service', 'a seeded volume', hasSeededVolume),
  feature(3, 'nodes', 'service', 'an uploaded image', hasUploadedImage),
  feature(SIDECARS_FEATURE_LEVEL, 'nodes', 'service', 'a sidecar', ({ spec }) =>
    Boolean(spec?.task?.sidecars),
  ),
  ROUTES,
  routeOption('protocol=https', ({ https }) => https),
  routeOption('rewrite-redirects', ({ rewritesRedirects }) => rewritesRedirects),
  feature(RELEASES_FEATURE_LEVEL, 'managers', 'service', 'a route with check=', ({ spec }) =>
    Boolean(spec?.routing?.routes.some(({ checkPath }) => checkPath)),
  ),
  feature(RELEASES_FEATURE_LEVEL, 'managers', 'stack', 'skipping the response check', ({ spec }) =>
    Boolean(spec?.skipsResponseCheck),
  ),
  ...Object.values(POLICY_FEATURES),
  feature(ROUTES_FEATURE_LEVEL, 'managers', 'routeConfig', 'the route configuration', () => true),
  feature(
    ROUTE_LIFETIMES_FEATURE_LEVEL,
    'nodes',
    'routeConfig',
    'a header size or keep-alive timeout of entry nodes',
    ({ spec }) => Boolean(spec?.listeners?.maxHeaderBytes || spec?.listeners?.keepAliveSeconds),
  ),
  feature(
    ROUTE_LIFETIMES_FEATURE_LEVEL,
    'nodes',
    'routeConfig',
    'overriding published ports',
    ({ spec }) => Boolean(spec?.listeners?.overridePublishedPorts),
  ),
  feature(ROUTES_FEATURE_LEVEL, 'managers', 'certificate', 'a certificate of a route', () => true),
  feature(
    ROUTE_LIFETIMES_FEATURE_LEVEL,
    'managers',
    'certificate',
    'a certificate that its host keeps',
    ({ owners }) => owners.length > 0,
  ),
  feature(3, 'nodes', 'service', 'a mount with a standby or backup policy', declaresPolicies),
  feature(
    WRITERS_FEATURE_LEVEL,
    'nodes',
    'service',
    'a volume with many writers',
    ({ spec }) => manyWriterMounts(spec?.task).length > 0,
  ),
  feature(3, 'managers', 'protection', 'a standby or backup policy', () => true),
  feature(
    LINEAGE_FEATURE_LEVEL,
    'managers',
    'service',
    'a volume that may shrink',
    hasMayShrinkLabel,
  ),
  feature(
    LINEAGE_FEATURE_LEVEL,
    'managers',
    'protection',
    'a volume that may shrink',
    ({ assigned, declared }) =>
      Boolean(assigned?.snapshot?.mayShrink || declared?.snapshot?.mayShrink),
  ),
  feature(4, 'nodes', 'service', 'an integer beyond 2^53', ({ spec }) =>
    hasUnsafeInteger([spec?.task, spec?.update, spec?.rollback]),
  ),
  feature(4, 'managers', 'cluster', 'an integer beyond 2^53', ({ spec }) => hasUnsafeInteger(spec)),
  feature(4, 'managers', 'network', "a network's ConfigFrom", ({ spec }) =>
    Boolean(spec?.configFrom),
  ),
  feature(3, 'managers', 'backupTarget', 'a backup target', () => true),
  feature(3, 'managers', 'backupRun', 'a backup to a target', () => true),
  feature(5, 'managers', 'backupRun', 'restoring a stack', ({ batchId }) => Boolean(batchId)),
  feature(
    LINEAGE_FEATURE_LEVEL,
    'managers',
    'backupRun',
    'removing a backup',
    ({ named }) => named.length > 0,
  ),
];

export function featuresOf(kind: Kind, object: ObjectTypes[Kind] | undefined): Feature[] {
  return object ? FEATURES.filter((each) => each.kind === kind && each.isUsedBy(object)) : [];
}

function feature<K extends Kind>(
  level: number,
  scope: Feature['scope'],
  kind: K,
  name: string,
  isUsedBy: (object: ObjectTypes[K]) => boolean,
): Feature {
  return { level, scope, kind, name, isUsedBy: isUsedBy as Feature['isUsedBy'] };
}

function routeOption(name: string, isSet: (route: Route) => boolean | undefined): Feature {
  return feature(
    ROUTE_LIFETIMES_FEATURE_LEVEL,
    'nodes',
    'service',
    `a route with ${name}`,
    ({ spec }) => Boolean(spec?.routing?.routes.some(isSet)),
  );
}

function logFeatures(name: string, test: (driver: Driver | undefined) => boolean): Feature[] {
  const asDefault = `${name} in the task defaults`;
  return [
    feature(2, 'nodes', 'service', name, ({ spec }) => test(spec?.task?.logDriver)),
    feature(2, 'nodes', 'cluster', asDefault, ({ spec }) => test(spec?.taskDefaults?.logDriver)),
  ];
}

function isEncrypted({ spec }: Network): boolean {
  const { name, options = {} } = spec?.driverConfig ?? {};
  return name !== 'bridge' && encryptionOf(options) !== undefined;
}

function hasIpv6({ spec }: Network): boolean {
  return spec?.ipv6Enabled ?? false;
}

function anyPort(test: (port: PortConfig) => boolean): (service: Service) => boolean {
  return ({ spec }) => spec?.endpoint?.ports.some(test) ?? false;
}

function hasAddresses({ on }: PortConfig): boolean {
  return (on?.names.length ?? 0) > 0;
}

function hasProxyProtocol({ proxyProtocol }: PortConfig): boolean {
  return Boolean(proxyProtocol);
}

function prefersLocal({ preferLocal }: PortConfig): boolean {
  return preferLocal ?? false;
}

function hasTmpfsOptions({ spec }: Service): boolean {
  return containerOf(spec)?.mounts.some(({ tmpfsOptions }) => tmpfsOptions?.options) ?? false;
}

function hasSeededVolume({ spec }: Service): boolean {
  return volumeMounts(spec?.task).some(
    ({ volumeOptions }) => volumeOptions?.labels[SEED_LABEL] !== undefined,
  );
}

/** Whatever its value, since an older manager refuses the label. */
function hasMayShrinkLabel({ spec }: Service): boolean {
  return volumeMounts(spec?.task).some(
    ({ volumeOptions }) => volumeOptions?.labels[POLICY_LABELS.mayShrink] !== undefined,
  );
}

function hasUploadedImage({ spec }: Service): boolean {
  return uploadOwner(containerOf(spec)?.image ?? '') !== undefined;
}

function listsUnreadyTasks({ spec }: Service): boolean {
  return includesUnready(containerOf(spec)?.labels ?? {});
}

function hasFixedVip({ spec }: Service): boolean {
  return networksOf(spec).some(({ driverAttachmentOpts }) => VIP_OPTION in driverAttachmentOpts);
}

function optionLevel(name: ServiceOptionName): number {
  return HOOK_PHASES.some((phase) => name.startsWith(phase)) ? SIDECARS_FEATURE_LEVEL : 2;
}

function hasOption(name: ServiceOptionName): (service: Service) => boolean {
  return ({ spec }) => containerOf(spec)?.enabledOptions.includes(name) ?? false;
}
