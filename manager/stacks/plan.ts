// Plans are pure functions of a model and the store. They yield after each object, for `TimeSlices`.
import { SwarmError } from '../../common/errors.ts';
import type { DeployStackRequest } from '../../proto/gen/swarm/control.ts';
import type { Service } from '../../proto/gen/swarm/objects.ts';
import type { ContainerSpec, NetworkSpec, ServiceSpec } from '../../proto/gen/swarm/specs.ts';
import {
  StackEntry_Action as Action,
  type StackChange,
  type StackContent,
  StackEntry,
  type StackModel,
  StackService,
} from '../../proto/gen/swarm/stacks.ts';
import type { Steps } from '../orchestrator/plan.ts';
import { stackOf } from '../store/index-keys.ts';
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
  { model, only, prune, keep }: DeployStackRequest,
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
    ...keep.map((name) => fileKey('service', name)),
    ...all.networks.map((spec) => fileKey('network', nameOf(spec))),
  ]);
  const keeps = (kind: string, name: string) => !prune || listed.has(fileKey(kind, name));
  for (const name of yield* planOthers(context, content, previous, keeps)) {
    if (only.length > 0 || listed.has(fileKey('service', name))) continue;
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
  { tx, stack, isRollback }: PlanContext,
  entries: readonly StackEntry[],
): Steps<Map<string, StackEntry>> {
  const keys = new Map(entries.map((entry) => [nameOf(entry.service?.spec), keyOf(entry)]));
  const byKey = new Map<string, StackEntry>();
  for (const entry of entries) {
    const holders = portHolders(tx, entry.service?.spec).filter(
      (one) => stackOf('service', one) === stack,
    );
    const unplanned = holders.filter(({ spec }) => !keys.has(nameOf(spec)));
    if (unplanned[0] && !isRollback) throw portNotReleased(entry, unplanned[0]);
    byKey.set(keyOf(entry), {
      ...entry,
      portHolders: holders.flatMap(({ spec }) => keys.get(nameOf(spec)) ?? []),
      replacedIds: unplanned.map(({ id }) => id),
    });
    yield;
  }
  return byKey;
}

function portNotReleased({ service }: StackEntry, holder: Service): SwarmError {
  const name = nameOf(holder.spec);
  return new SwarmError(
    'SWM_INVALID_ARGUMENT',
    `service ${nameOf(service?.spec)} publishes a port that service ${name} still holds`,
    {
      hint: `Pruning comes last. Remove ${name} first, with "swarmctl service rm ${name}", or deploy it with another port.`,
    },
  );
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
