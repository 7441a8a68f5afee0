import type { FastifyReply } from 'fastify';
import type { Caller } from '../../../../common/api/access/roles.ts';
import type {
  BackupObject,
  BackupRemovalPlan,
  RestorePlan,
} from '../../../../common/api/data/backups.ts';
import { invalid } from '../../../../common/base/errors.ts';
import type { StoredBackup } from '../../../../common/data/backups/stored-backup.ts';
import {
  backupVolumesOf,
  callTarget,
  chooseTarget,
  type Listing,
  maySeeBackup,
  nameOf,
  planRemoval,
  planRestore,
  planStackRestore,
  type ReadTx,
  type RepositoryKind,
  resolveLiveNode,
  runsOfBatch,
  stackTargets,
  validateRemoval,
  validateRestore,
  withOtherTargets,
} from '../../../../manager/index.ts';
import type {
  BackupRun,
  BackupTargetSpec,
  StartRemovalRequest,
  StartRestoreRequest,
  StartStackRestoreRequest,
} from '../../../../proto/gen/swarm/backups.ts';
import { restrictedAccess } from '../../access/access.ts';
import { annotate } from '../../audit/annotations.ts';
import type { ApiComponents, RouteGroup } from '../../components.ts';
import { controlFor } from '../../control.ts';
import {
  backupConverter,
  backupRunToApi,
  slotsUsing,
  withRecords,
} from '../../convert/data/backups.ts';
import { requireManager } from '../../guards.ts';
import { readJson } from '../../http/json-body.ts';
import type { ById } from '../../http/params.ts';
import { Query } from '../../http/query.ts';
import { clientSignal } from '../../http/stream-reply.ts';
import { clusterOf } from '../../lookup.ts';
import { runResponse } from './backup-runs.ts';

const RESTORE_FIELDS = ['Volume', 'Target', 'Backup', 'As', 'Node', 'Alone', 'DryRun'];
const STACK_RESTORE_FIELDS = ['Target', 'Backup', 'Exclude', 'Pinned', 'DryRun'];
const REMOVAL_FIELDS = ['Target', 'IDs', 'Force', 'DryRun'];

/** The backups in the targets' repositories. */
export const backupRoutes: RouteGroup = (app, components) => {
  const { node } = components;

  app.get('/backups', (request, reply) => listBackups(components, reply, new Query(request)));

  app.get<ById>('/stacks/:id/backup-volumes', ({ params }) =>
    requireManager(node).read((tx) => backupVolumesOf(tx, params.id)),
  );

  app.post('/backups/create', async (request, reply) => {
    const manager = requireManager(node);
    const json = await readJson(request);
    const [volume, target] = [json.string('Volume'), json.string('Target')];
    if ((volume !== '') === json.boolean('Cluster'))
      throw invalid('a backup requires either a Volume or Cluster');
    if (!volume) annotate(request, { Object: '(cluster state)' });
    const run = await controlFor(manager, request).startBackup({ volume, target });
    return reply.code(201).send(await runResponse(manager, request, run));
  });

  app.post('/backups/restore', async (request, reply) => {
    const manager = requireManager(node);
    const json = await readJson(request);
    // A misspelled As or DryRun would restore in place.
    requireKnown(json.names, RESTORE_FIELDS);
    const nodeRef = json.string('Node');
    const wanted = {
      volume: json.string('Volume'),
      target: json.string('Target'),
      backupId: json.string('Backup'),
      newName: json.string('As'),
      nodeId: nodeRef && (await manager.read((tx) => resolveLiveNode(tx, nodeRef).id)),
      isAlone: json.boolean('Alone'),
    };
    if (json.boolean('DryRun')) return previewRestore(components, reply, wanted);
    const run = await controlFor(manager, request).startRestore(wanted);
    return reply.code(201).send(await runResponse(manager, request, run));
  });

  app.post<ById>('/stacks/:id/restore', async (request, reply) => {
    const manager = requireManager(node);
    const json = await readJson(request);
    requireKnown(json.names, STACK_RESTORE_FIELDS);
    const wanted = {
      stack: request.params.id,
      target: json.string('Target'),
      backupId: json.string('Backup'),
      excluded: json.strings('Exclude'),
      pinnedIds: json.strings('Pinned'),
    };
    // The admins' volumes have the empty name as their stack.
    if (!wanted.stack) throw invalid('the name of the stack is empty');
    if (json.boolean('DryRun')) return previewStackRestore(components, reply, wanted);
    const { runId } = await controlFor(manager, request).startStackRestore(wanted);
    const runs = await manager.read((tx) =>
      runsOfBatch(tx, runId).map((run) => backupRunToApi(tx, run)),
    );
    return reply.code(201).send(runs);
  });

  app.post('/backups/remove', async (request, reply) => {
    const manager = requireManager(node);
    const json = await readJson(request);
    // A misspelled DryRun would remove the backups.
    requireKnown(json.names, REMOVAL_FIELDS);
    const wanted = {
      target: json.string('Target'),
      backupIds: json.strings('IDs'),
      force: json.boolean('Force'),
    };
    validateRemoval(wanted);
    annotate(request, { Object: wanted.backupIds.map((id) => id.slice(0, 8)).join(',') });
    if (json.boolean('DryRun')) return previewRemoval(components, reply, wanted);
    const run = await controlFor(manager, request).startRemoval(wanted);
    return reply.code(201).send(await runResponse(manager, request, run));
  });
};

function requireKnown(names: readonly string[], fields: readonly string[]): void {
  const known = fields.map((name) => name.toLowerCase());
  const unknown = names.find((name) => !known.includes(name.toLowerCase()));
  if (unknown !== undefined)
    throw invalid(`unknown field ${unknown}`, `The fields are ${fields.join(', ')}.`);
}

async function listBackups(
  components: ApiComponents,
  reply: FastifyReply,
  query: Query,
): Promise<BackupObject[]> {
  const caller = restrictedAccess(reply.request)?.caller;
  const [volume, stack] = [query.string('volume'), query.string('stack')];
  const kinds: RepositoryKind[] = query.flag('cluster') ? [] : ['volumes'];
  if (!caller && !volume && !stack) kinds.push('cluster');
  const wanted = { target: query.string('target'), volume };
  const { target, backups } = await readRepositories(components, reply, wanted, kinds);
  const manager = requireManager(components.node);
  // The backups of an external volume, and those from before a handover, name another owner.
  const covered = new Set(
    stack ? manager.readLocal((tx) => backupVolumesOf(tx, stack)).Volumes : [],
  );
  return manager.readLocal((tx) =>
    backups
      .filter((one) => !volume || one.volume === volume)
      .filter((one) => !stack || one.stack === stack || covered.has(one.volume))
      .filter((one) => !caller || maySeeBackup(tx, caller, one))
      .map(backupConverter(backups, target, clusterOf(tx).id))
      .map((one) => withRecords(tx, one, components.clock.now())),
  );
}

/** Makes the leader's decision on this manager, with the same refusals. */
async function previewRestore(
  components: ApiComponents,
  reply: FastifyReply,
  wanted: StartRestoreRequest,
): Promise<RestorePlan> {
  validateRestore(wanted);
  const caller = restrictedAccess(reply.request)?.caller;
  const { target, backups } = await readRepositories(components, reply, wanted, ['volumes']);
  return readPlan(components, caller, (tx) =>
    restorePlanOf(
      tx,
      [planRestore(tx, { ...wanted, target }, backups, caller)],
      [{ target, backups }],
    ),
  );
}

async function previewStackRestore(
  components: ApiComponents,
  reply: FastifyReply,
  wanted: StartStackRestoreRequest,
): Promise<RestorePlan> {
  const manager = requireManager(components.node);
  const caller = restrictedAccess(reply.request)?.caller;
  const targets = await manager.read((tx) => stackTargets(tx, wanted));
  const listings = await Promise.all(
    targets.map(({ spec }) =>
      readRepositories(components, reply, { target: nameOf(spec) }, ['volumes']),
    ),
  );
  return readPlan(components, caller, (tx) =>
    restorePlanOf(tx, planStackRestore(tx, wanted, listings, caller), listings),
  );
}

function readPlan<T>(
  { node, clock, backupExecutor }: ApiComponents,
  caller: Caller | undefined,
  plan: (tx: ReadTx) => T,
): Promise<T> {
  const manager = requireManager(node);
  const store = { view: manager.readLocal.bind(manager) };
  return withOtherTargets({ clock, backupExecutor, store }, caller, manager.read(plan));
}

function restorePlanOf(
  tx: ReadTx,
  runs: readonly BackupRun[],
  listings: readonly Listing[],
): RestorePlan {
  const Backups = listings.flatMap(({ target, backups }) =>
    runs
      .flatMap((run) => (run.target === target ? run.volumes : []))
      .flatMap(({ backupId }) => backups.filter(({ id }) => id === backupId))
      .map(backupConverter(backups, target, clusterOf(tx).id)),
  );
  const names = runs.flatMap(({ volumes }) => volumes.map(({ name }) => name));
  return {
    Backups,
    Slots: slotsUsing(tx, names, ''),
    Warnings: [...new Set(runs.flatMap(({ warnings }) => warnings))],
  };
}

async function previewRemoval(
  components: ApiComponents,
  reply: FastifyReply,
  wanted: StartRemovalRequest,
): Promise<BackupRemovalPlan> {
  const caller = restrictedAccess(reply.request)?.caller;
  const kinds: RepositoryKind[] = caller ? ['volumes'] : ['volumes', 'cluster'];
  const { target, backups } = await readRepositories(components, reply, wanted, kinds);
  return readPlan(components, caller, (tx) => {
    const plan = planRemoval(tx, { ...wanted, target }, backups, caller);
    const convert = backupConverter(backups, target, clusterOf(tx).id);
    return {
      Backups: plan.backups.map((one) => withRecords(tx, convert(one), components.clock.now())),
      Newest: plan.newest.map(({ id }) => id),
      Warnings: plan.run.warnings,
    };
  });
}

/** Newest first. restic stops when the client disconnects. */
async function readRepositories(
  { node, clock, backupExecutor }: ApiComponents,
  reply: FastifyReply,
  { target, volume }: { readonly target: string; readonly volume?: string },
  kinds: readonly RepositoryKind[],
): Promise<{ target: string; backups: StoredBackup[] }> {
  const client = clientSignal(reply);
  const chosen = await requireManager(node).read((tx) => chooseTarget(tx, target, volume));
  const spec = chosen.spec as BackupTargetSpec;
  const lists = await callTarget({ clock, backupExecutor }, spec, (executor, timeout) => {
    const signal = AbortSignal.any([client, timeout]);
    return Promise.all(kinds.map((kind) => executor.list(spec, kind, signal)));
  });
  return { target: nameOf(spec), backups: lists.flat().sort((a, b) => b.takenAtMs - a.takenAtMs) };
}
