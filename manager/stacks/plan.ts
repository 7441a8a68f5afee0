// Plans are pure functions of a model and the store. They yield after each object, for `TimeSlices`.
import type { DeployStackRequest } from '../../proto/gen/swarm/control.ts';
import type { Service } from '../../proto/gen/swarm/objects.ts';
import type { ContainerSpec, NetworkSpec, ServiceSpec } from '../../proto/gen/swarm/specs.ts';
import {
  StackEntry_Action as Action,
  type StackContent,
  StackEntry,
  type StackModel,
  StackService,
} from '../../proto/gen/swarm/stacks.ts';
import type { Steps } from '../orchestrator/plan.ts';
import type { FileKind } from '../store/types.ts';
import { FileVersions, type FileWrite, fileKey } from './files.ts';
import { compareNetworks } from './networks.ts';
import { dependenciesFirst } from './order.ts';
import { findOwned } from './ownership.ts';
import { changeOf, type PlanContext, planService, portHolders } from './plan-service.ts';
import { preStartHash, preStartOf } from './pre-start.ts';
import {
  type ContentDraft,
  filesOf,
  keyOf,
  networksOf,
  serviceKey,
  serviceOf,
} from './revisions.ts';
import {
  byName,
  containerOf,
  findByName,
  isSameMessage,
  mapFiles,
  nameOf,
  withContainer,
  withResolvedImage,
} from './specs.ts';

export interface StackPlan {
  readonly content: StackContent;
  readonly fileWrites: readonly FileWrite[];
  readonly warnings: readonly string[];
}

/** `previous`: the content of the stack's current revision. */
export function* planDeploy(
  context: PlanContext,
  { model, only, prune }: DeployStackRequest,
  previous: StackContent | undefined,
): Steps<StackPlan> {
  const { tx, stack } = context;
  const all = model as StackModel;
  const { services, networks, secrets, configs } =
    only.length > 0 ? selectServices(all, only) : all;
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
  const warnings = yield* planObjects(context, content);
  const listed = new Set([
    ...all.services.map(({ spec }) => fileKey('service', nameOf(spec))),
    ...all.networks.map((spec) => fileKey('network', nameOf(spec))),
  ]);
  const keeps = (kind: string, name: string) => !prune || listed.has(fileKey(kind, name));
  for (const name of yield* planOthers(context, content, previous, keeps)) {
    if (listed.has(fileKey('service', name))) continue;
    warnings.push(`service ${name} is no longer in the file: deploy with --prune to remove it`);
  }
  return { content, fileWrites: versions.writes, warnings };
}

/** Makes the stack equal to an earlier revision. */
export function* planRollback(context: PlanContext, target: StackContent): Steps<StackPlan> {
  const entries = target.entries.map((entry) => {
    const service = serviceOf(entry);
    // The service's current credentials are more likely to be valid still.
    const current = containerOf(findByName(context.tx, 'service', nameOf(service.spec))?.spec);
    const fields =
      current?.image === containerOf(service.spec)?.image && current?.pullOptions
        ? { pullOptions: undefined }
        : {};
    return {
      ...entry,
      service: { ...service, spec: service.spec && withContainer(service.spec, fields) },
    };
  });
  const content = {
    entries,
    networks: [...target.networks],
    files: [...target.files],
    changes: [],
  };
  const warnings = yield* planObjects(context, content);
  yield* planOthers(context, content, undefined, () => false);
  return { content, fileWrites: [], warnings };
}

/** True if the plan changes no object, and `previous` already defines its services in the same way. */
export function* isUnchanged(
  { entries, changes }: StackContent,
  previous: StackContent,
): Steps<boolean> {
  const keys = new Set(entries.map(keyOf));
  const isListed = (entry: StackEntry) => entry.action === Action.KEEP || keys.has(keyOf(entry));
  if (changes.length > 0 || !previous.entries.every(isListed)) return false;
  const before = new Map(previous.entries.map((entry) => [keyOf(entry), entry]));
  for (const entry of entries) {
    if (entry.action === Action.KEEP) continue;
    const earlier = before.get(keyOf(entry));
    if (entry.action !== Action.NONE || earlier?.action === Action.KEEP) return false;
    if (!isSameMessage(StackService, entry.service, earlier?.service)) return false;
    yield;
  }
  return true;
}

/** The named services, with the networks, secrets and configs that they use. */
function selectServices(model: StackModel, only: readonly string[]): StackModel {
  const keys = new Set(only);
  const services = model.services.filter(({ key }) => keys.has(key));
  const networks = new Set(services.flatMap(networksOf));
  const files = new Set(services.flatMap(filesOf));
  const isUsed = (kind: FileKind) => (spec: Parameters<typeof nameOf>[0]) =>
    files.has(fileKey(kind, nameOf(spec)));
  return {
    services,
    networks: model.networks.filter((spec) => networks.has(nameOf(spec))),
    secrets: model.secrets.filter(isUsed('secret')),
    configs: model.configs.filter(isUsed('config')),
  };
}

/** The service with the versions of its secrets and configs, and its resolved image. */
function resolveService(
  { tx }: PlanContext,
  versions: FileVersions,
  service: StackService,
): StackService {
  const versioned = (container: ContainerSpec) =>
    mapFiles(container, (kind, name) => ({ id: '', name: versions.resolve(kind, name) }));
  const named = byName(tx, service.spec as ServiceSpec);
  const container = containerOf(named);
  const current = findByName(tx, 'service', nameOf(named))?.spec;
  const spec = withResolvedImage(
    withContainer(named, container ? versioned(container) : {}),
    current,
  );
  return { ...service, spec, preStart: service.preStart.map(versioned) };
}

/** Orders the entries of `content`, decides their actions and adds the changes. Returns warnings. */
function* planObjects(context: PlanContext, content: ContentDraft): Steps<string[]> {
  const { tx, stack } = context;
  const warnings: string[] = [];
  for (const spec of content.networks) {
    const stored = findOwned(tx, stack, 'network', nameOf(spec))?.spec;
    if (stored) warnings.push(...compareNetworks(stored, spec));
    else content.changes.push(changeOf('network', nameOf(spec), 'create'));
    yield;
  }
  const entries = yield* withPortHolders(context, content.entries);
  const dependenciesOf = (entry: StackEntry) => [
    ...serviceOf(entry).dependsOn.map(({ key }) => key),
    ...entry.portHolders,
  ];
  const restarted = new Set<string>();
  content.entries = [];
  for (const wanted of dependenciesFirst(entries, dependenciesOf)) {
    const mustRestart = serviceOf(wanted).dependsOn.some(
      ({ key, restarts }) => restarts && restarted.has(key),
    );
    const { entry, changes, restarts } = planService(context, wanted, mustRestart);
    if (restarts) restarted.add(keyOf(entry));
    content.entries.push(entry);
    content.changes.push(...changes);
    yield;
  }
  return warnings;
}

/** The entries by key, each with the services that hand a port over to it. */
function* withPortHolders(
  { tx }: PlanContext,
  entries: readonly StackEntry[],
): Steps<Map<string, StackEntry>> {
  const keys = new Map(entries.map((entry) => [nameOf(entry.service?.spec), keyOf(entry)]));
  const byKey = new Map<string, StackEntry>();
  for (const entry of entries) {
    const holders = portHolders(tx, entry.service?.spec).flatMap(
      ({ spec }) => keys.get(nameOf(spec)) ?? [],
    );
    byKey.set(keyOf(entry), { ...entry, portHolders: holders });
    yield;
  }
  return byKey;
}

/**
 * Adds the stack's services and networks that `content` lacks: as they are if it `keeps` them, so that a
 * rollback to this revision has them too, and otherwise as removals. Returns the names of kept services.
 */
function* planOthers(
  context: PlanContext,
  content: ContentDraft,
  previous: StackContent | undefined,
  keeps: (kind: 'service' | 'network', name: string) => boolean,
): Steps<string[]> {
  const { tx, stack } = context;
  const planned = new Set(content.entries.map(({ service }) => nameOf(service?.spec)));
  const keys = new Set(content.entries.map(keyOf));
  const earlier = new Map(previous?.entries.map(({ service }) => [nameOf(service?.spec), service]));
  const kept: string[] = [];
  for (const service of tx.find('service', { stack })) {
    const name = nameOf(service.spec);
    if (planned.has(name) || preStartOf(service)) continue;
    if (keeps('service', name)) {
      const key = earlier.get(name)?.key ?? serviceKey(stack, name);
      content.entries.push(
        keptEntry(context, service, keys.has(key) ? `${name}.kept` : key, earlier.get(name)),
      );
      kept.push(name);
    } else content.changes.push(changeOf('service', name, 'remove'));
    yield;
  }
  const declared = new Set(content.networks.map(nameOf));
  const used = new Set(content.entries.map(serviceOf).flatMap(networksOf));
  for (const { spec } of tx.find('network', { stack })) {
    const name = nameOf(spec);
    if (declared.has(name)) continue;
    if (used.has(name) || keeps('network', name)) content.networks.push(spec as NetworkSpec);
    else content.changes.push(changeOf('network', name, 'remove'));
  }
  return kept;
}

function keptEntry(
  { tx }: PlanContext,
  { spec, stackStamp }: Service,
  key: string,
  earlier: StackService | undefined,
): StackEntry {
  const { keepsReplicas = true, preStart = [] } = earlier ?? {};
  // Without its dependencies, which could form a cycle with those of the new file.
  const service = { key, spec: spec && byName(tx, spec), keepsReplicas, dependsOn: [], preStart };
  return {
    ...StackEntry.fromPartial({
      action: Action.KEEP,
      preStartHash: stackStamp?.preStartHash ?? '',
    }),
    service,
  };
}
