// Plans are pure functions of a model and the store. They yield after each object, for `TimeSlices`.

import type { Steps } from '../../../common/async/time-slices.ts';
import { ROUTE_LIFETIMES_FEATURE_LEVEL } from '../../../common/edge/routes/route.ts';
import type { DeployStackRequest } from '../../../proto/gen/swarm/control.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { ContainerSpec, NetworkSpec, ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import {
  StackEntry_Action as Action,
  type StackChange,
  type StackContent,
  StackEntry,
  type StackModel,
  StackService,
} from '../../../proto/gen/swarm/stacks.ts';
import type { RollbackKind } from '../../admission/rollback-kind.ts';
import { routeLabelWarnings } from '../../admission/routes/warnings.ts';
import { policyLabelWarnings } from '../../admission/service/policies.ts';
import { preStartHash, preStartOf } from '../../admission/stack/pre-start.ts';
import { byName, findByName, mapFiles, withResolvedImage } from '../../admission/stack/specs.ts';
import { foreignWarnings } from '../../model/foreign-references.ts';
import { reservedPortWarnings } from '../../model/networks/reserved-ports.ts';
import { supportsLevel } from '../../model/nodes/cluster-level.ts';
import { isRejected } from '../../model/releases/facts.ts';
import { isSameMessage } from '../../model/same-message.ts';
import { stableVersionOf } from '../../model/services/canary.ts';
import { scheduleWarnings } from '../../model/specs/cron-day-rule.ts';
import { selfCheckWarnings } from '../../model/specs/self-check.ts';
import { mapContainers, qualifiedNames } from '../../model/specs/sidecars.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { serviceOf } from '../../model/specs/stack-content.ts';
import type { FileKind } from '../../store/types.ts';
import { writtenData } from '../data/writers.ts';
import { FileVersions, type FileWrite, fileKey } from '../files.ts';
import { findOwned, ownMembers } from '../ownership.ts';
import type { PlanContext } from '../plan-context.ts';
import {
  awaitedKeys,
  type ContentDraft,
  filesOf,
  keyOf,
  networksOf,
  serviceKey,
} from '../revisions.ts';
import { withPlannedRoutes } from '../routes.ts';
import { droppedRouteWarnings } from './dropped-routes.ts';
import { type Fate, withHandovers, withoutSecondWriters } from './handover.ts';
import { withinLimits } from './limits.ts';
import { withCurrentLogins } from './logins.ts';
import { compareNetworks } from './networks.ts';
import { dependenciesFirst } from './order.ts';
import { changeOf, planService } from './plan-service.ts';
import { openedPorts, withCurrentPortRules } from './port-rules.ts';
import { restorableSpec } from './rollback-releases.ts';
import { withRouteHandovers } from './route-handover.ts';
import { withCurrentRouteRules } from './route-rules.ts';
import {
  takenRoutesOf,
  withCurrentHolders,
  withoutEntryRoutes,
  withTakenRoutes,
} from './taken-routes.ts';
import { withVolumeGroups } from './volume-groups.ts';
import { withCurrentVolumeRules } from './volume-rules.ts';

export interface StackPlan {
  readonly content: StackContent;
  readonly fileWrites: readonly FileWrite[];
  readonly warnings: readonly string[];
}

/** What a request does to the stack's objects that it does not deploy, by name. */
interface Others {
  readonly fateOf: (name: string) => Fate;
  readonly keepsNetwork: (name: string) => boolean;
  readonly takesRoutes?: boolean | undefined;
}

/** `previous`: the content of the stack's current revision. */
export function* planDeploy(
  context: PlanContext,
  { model, only, prune, keep, takesRoutes }: DeployStackRequest,
  previous: StackContent | undefined,
): Steps<StackPlan> {
  const { tx, stack } = context;
  const all = model as StackModel;
  const { services, networks, secrets, configs } =
    only.length > 0 ? yield* selectServices(context, all, only) : all;
  const versions = new FileVersions(tx, stack);
  for (const [kind, specs] of [
    ['secret', secrets],
    ['config', configs],
  ] as const) {
    for (const spec of specs) {
      versions.declare(kind, spec);
      yield;
    }
  }
  const entries: StackEntry[] = [];
  for (const sent of services) {
    const service = resolveService(context, versions, sent);
    entries.push({ ...StackEntry.fromPartial({}), service, preStartHash: preStartHash(service) });
    yield;
  }
  const changes = versions.writes.map(({ kind, spec, id }) =>
    changeOf(kind, nameOf(spec), id ? 'update' : 'create'),
  );
  const content = { entries, networks: [...networks], files: versions.files, changes };
  const listed = new Map<string, StackService | undefined>([
    ...keep.map((name) => [name, undefined] as const),
    ...all.services.map((service) => [nameOf(service.spec), service] as const),
  ]);
  const listedNetworks = new Set(all.networks.map(nameOf));
  // A service that becomes a sidecar is still in the file, so it makes way without --prune.
  const absorbed = new Set(services.flatMap(({ spec }) => qualifiedNames(spec).slice(1)));
  const others: Others = {
    fateOf: (name) =>
      listed.has(name)
        ? { kind: 'skipped', wanted: listed.get(name) }
        : { kind: prune || absorbed.has(name) ? 'pruned' : 'orphaned' },
    keepsNetwork: (name) => !prune || listedNetworks.has(name),
    takesRoutes,
  };
  const warnings = yield* planObjects(context, content, others);
  warnings.push(...(yield* droppedRouteWarnings(context, entries)));
  for (const name of yield* planOthers(context, content, previous, others)) {
    if (only.length > 0 || listed.has(name)) continue;
    warnings.push(`service ${name} is no longer in the file: deploy with --prune to remove it`);
  }
  content.entries = yield* withVolumeGroups(context, content.entries);
  return { content, fileWrites: versions.writes, warnings };
}

/** Makes the stack equal to an earlier revision, apart from the `spared` services. */
export function* planRollback(
  context: PlanContext,
  target: StackContent,
  { orphans, spared }: Record<'orphans' | 'spared', ReadonlySet<string>>,
  kind: RollbackKind,
): Steps<StackPlan> {
  const restored = yield* withoutSecondWriters(context, target.entries, orphans);
  const routed = yield* withCurrentHolders(context, restored.entries);
  const guarded = yield* withCurrentRouteRules(context, routed.entries, kind);
  const restricted = yield* withCurrentPortRules(context, guarded.entries, kind);
  const kept = yield* withCurrentVolumeRules(context, restricted.entries, kind);
  const entries = yield* withCurrentLogins(context, kept.entries);
  const others: Others = {
    fateOf: (name) =>
      spared.has(name) ? { kind: 'skipped', wanted: undefined } : { kind: 'pruned' },
    keepsNetwork: () => false,
  };
  const content: ContentDraft = {
    entries,
    networks: [...target.networks],
    files: [...target.files],
    changes: [],
  };
  const warnings = [
    ...restored.warnings,
    ...guarded.warnings,
    ...restricted.warnings,
    ...kept.warnings,
    ...routed.warnings,
    ...(yield* planObjects(context, content, others)),
  ];
  yield* planOthers(context, content, undefined, others);
  content.entries = yield* withVolumeGroups(context, content.entries);
  return { content, fileWrites: [], warnings };
}

/** True if the plan needs no write at all. */
export function isEmpty({ content }: StackPlan): boolean {
  return (
    content.changes.length === 0 && content.entries.every(({ action }) => action < Action.WRITE)
  );
}

/** True if the revision `previous` asks for everything that the plan does, and for no other service. */
export function* isCoveredBy(
  { content, fileWrites }: StackPlan,
  previous: StackContent,
): Steps<boolean> {
  const changeKey = ({ action, kind, name }: StackChange) => `${action} ${fileKey(kind, name)}`;
  const planned = new Set(previous.changes.map(changeKey));
  const isNew = (change: StackChange) =>
    (change.kind === 'network' || change.action === 'remove') && !planned.has(changeKey(change));
  if (fileWrites.length > 0 || content.changes.some(isNew)) return false;
  const deployed = previous.entries.filter(({ action }) => action !== Action.KEEP);
  const before = new Map(deployed.map((entry) => [keyOf(entry), entry.service]));
  for (const entry of content.entries) {
    const earlier = before.get(keyOf(entry));
    before.delete(keyOf(entry));
    if (entry.action !== Action.KEEP && !isSameMessage(StackService, entry.service, earlier))
      return false;
    yield;
  }
  return before.size === 0;
}

/** The named services, with the networks, secrets and configs that they use. */
function* selectServices(
  { tx }: PlanContext,
  model: StackModel,
  only: readonly string[],
): Steps<StackModel> {
  const keys = new Set(only);
  const services = model.services.filter(({ key }) => keys.has(key));
  const networks = new Set(services.flatMap(networksOf));
  const files = new Set<string>();
  for (const service of services) {
    const spec = withPlannedRoutes(tx, service.spec as ServiceSpec);
    for (const key of filesOf({ ...service, spec })) files.add(key);
    yield;
  }
  const isUsed = (kind: FileKind) => (spec: Parameters<typeof nameOf>[0]) =>
    files.has(fileKey(kind, nameOf(spec)));
  return {
    services,
    networks: model.networks.filter((spec) => networks.has(nameOf(spec))),
    secrets: model.secrets.filter(isUsed('secret')),
    configs: model.configs.filter(isUsed('config')),
  };
}

/** The service with its routes, the versions of its secrets and configs, and its resolved image. */
function resolveService(
  { tx }: PlanContext,
  versions: FileVersions,
  service: StackService,
): StackService {
  const versioned = (container: ContainerSpec) =>
    mapFiles(container, (kind, name) => ({ id: '', name: versions.resolve(kind, name) }));
  const routed = withPlannedRoutes(tx, service.spec as ServiceSpec, versions);
  const named = byName(tx, routed);
  const current = findByName(tx, 'service', nameOf(named))?.spec;
  const spec = withResolvedImage(mapContainers(named, versioned), current);
  // An older manager would drop them.
  const literalLabels =
    service.literalLabels && supportsLevel(tx, ROUTE_LIFETIMES_FEATURE_LEVEL)
      ? service.literalLabels
      : undefined;
  return { ...service, spec, literalLabels, preStart: service.preStart.map(versioned) };
}

/** The rehearsal has the warnings of the services that are written. */
function unwrittenWarnings({ tx }: PlanContext, entry: StackEntry): string[] {
  if (entry.action >= Action.WRITE) return [];
  const name = nameOf(entry.service?.spec);
  const service = findByName(tx, 'service', name);
  return [
    ...scheduleWarnings(service),
    ...reservedPortWarnings(tx, service),
    ...routeLabelWarnings(service?.spec),
    ...policyLabelWarnings(service?.spec),
    ...selfCheckWarnings(tx, service?.spec),
  ].map((text) => `service ${name}: ${text}`);
}

/** Orders the entries of `content`, decides their actions and adds the changes. Returns warnings. */
function* planObjects(
  context: PlanContext,
  content: ContentDraft,
  { fateOf, takesRoutes }: Others,
): Steps<string[]> {
  const { tx, stack } = context;
  const warnings: string[] = [];
  for (const spec of content.networks) {
    const stored = findOwned(tx, stack, 'network', nameOf(spec))?.spec;
    if (stored) warnings.push(...compareNetworks(stored, spec));
    else content.changes.push(changeOf('network', nameOf(spec), 'create'));
    yield;
  }
  const handedOver = yield* withHandovers(context, content.entries, fateOf);
  const limited = yield* withinLimits(context, handedOver, fateOf);
  const taking = takesRoutes ? yield* withTakenRoutes(context, limited, fateOf) : limited;
  const entries = yield* withRouteHandovers(context, taking, fateOf);
  const restarted = new Set<string>();
  const deployed = new Set(content.entries.map(({ service }) => nameOf(service?.spec)));
  const removed = new Set<string>();
  content.entries = [];
  for (const wanted of dependenciesFirst(entries, awaitedKeys)) {
    const mustRestart = serviceOf(wanted).dependsOn.some(
      ({ key, restarts }) => restarts && restarted.has(key),
    );
    const { entry, changes, restarts } = planService(context, wanted, mustRestart);
    warnings.push(
      ...unwrittenWarnings(context, entry),
      ...foreignWarnings(tx, stack, serviceOf(entry)),
    );
    if (restarts) restarted.add(keyOf(entry));
    content.entries.push(entry);
    for (const id of entry.action >= Action.WRITE ? entry.replacedIds : []) {
      const name = nameOf(tx.get('service', id)?.spec);
      if (removed.has(id) || deployed.has(name)) continue;
      removed.add(id);
      content.changes.push(changeOf('service', name, 'remove'));
    }
    content.changes.push(...changes);
    yield;
  }
  warnings.push(...(yield* openedPorts(context, content.entries)));
  return [...new Set(warnings)];
}

/**
 * Adds the stack's services and networks that `content` lacks: as they are if they stay, so that a
 * rollback to this revision has them too, and otherwise as removals. Returns the names of kept services.
 */
function* planOthers(
  context: PlanContext,
  content: ContentDraft,
  previous: StackContent | undefined,
  { fateOf, keepsNetwork }: Others,
): Steps<string[]> {
  const { tx, stack } = context;
  const planned = new Set(content.entries.map(({ service }) => nameOf(service?.spec)));
  for (const { action, name } of content.changes) if (action === 'remove') planned.add(name);
  const keys = new Set(content.entries.map(keyOf));
  const earlier = new Map(previous?.entries.map(({ service }) => [nameOf(service?.spec), service]));
  const kept: string[] = [];
  const used = new Set<string>();
  const taken = content.entries.flatMap(takenRoutesOf);
  for (const service of tx.find('service', { stack })) {
    const name = nameOf(service.spec);
    if (planned.has(name) || preStartOf(service)) continue;
    const { kind } = fateOf(name);
    if (kind !== 'pruned') {
      const key = earlier.get(name)?.key ?? serviceKey(stack, name);
      const entry = keptEntry(
        context,
        service,
        keys.has(key) ? `${name}.kept` : key,
        earlier.get(name),
      );
      content.entries.push({
        ...withoutEntryRoutes(entry, taken),
        isListed:
          kind === 'skipped' && context.hasVolumeRecords && writtenData(service.spec).length > 0,
      });
      kept.push(name);
      // The entry may record another release than the one that runs.
      const running = { ...serviceOf(entry), spec: service.spec && byName(tx, service.spec) };
      for (const network of networksOf(running)) used.add(network);
    } else content.changes.push(changeOf('service', name, 'remove'));
    yield;
  }
  const declared = new Set(content.networks.map(nameOf));
  for (const network of content.entries.map(serviceOf).flatMap(networksOf)) used.add(network);
  for (const { spec } of ownMembers(tx, stack, 'network')) {
    const name = nameOf(spec);
    if (declared.has(name)) continue;
    if (used.has(name) || keepsNetwork(name)) content.networks.push(spec as NetworkSpec);
    else content.changes.push(changeOf('network', name, 'remove'));
  }
  return kept;
}

function keptEntry(
  { tx }: PlanContext,
  stored: Service,
  key: string,
  earlier: StackService | undefined,
): StackEntry {
  // A rollback to this revision has no canary, so it must not get an unjudged or rejected release.
  const spec = (isRejected(stored) && restorableSpec(tx, stored)) || stableVersionOf(stored).spec;
  const { stackStamp, stopped } = stored;
  const { keepsReplicas = true, preStart = [] } = earlier ?? {};
  // Without its dependencies, which could form a cycle with those of the new file.
  const service = {
    key,
    spec: spec && byName(tx, spec),
    keepsReplicas,
    dependsOn: [],
    preStart,
    literalLabels: stackStamp?.literalLabels,
  };
  return {
    ...StackEntry.fromPartial({
      action: Action.KEEP,
      preStartHash: stackStamp?.preStartHash ?? '',
    }),
    service: stopped?.isOnDemand ? { ...service, isOnDemand: true } : service,
  };
}
