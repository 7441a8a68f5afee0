import type { BackupTargetResult } from '../../../../common/api/data/backups.ts';
import { parseClusterPolicy } from '../../../../common/data/backups/cluster-policy.ts';
import type { JsonReader } from '../../../../common/formats/json/reader.ts';
import { requireTarget } from '../../../../manager/index.ts';
import type { BackupTargetResponse } from '../../../../proto/gen/swarm/backups.ts';
import type { BackupPolicy } from '../../../../proto/gen/swarm/protection.ts';
import { annotate } from '../../audit/annotations.ts';
import type { RouteGroup } from '../../components.ts';
import { controlFor } from '../../control.ts';
import { credentialsFromApi, targetSpecFromApi } from '../../convert/data/backup-access.ts';
import { backupTargetToApi } from '../../convert/data/backups.ts';
import { requireManager } from '../../guards.ts';
import { readJson } from '../../http/json-body.ts';
import type { ById } from '../../http/params.ts';
import { Query } from '../../http/query.ts';
import { runResponse } from './backup-runs.ts';

/** Backup targets, by name. Their secrets are write-only. */
export const backupTargetRoutes: RouteGroup = (app, { node }) => {
  app.get('/backup-targets', () =>
    requireManager(node).read((tx) => Array.from(tx.all('backupTarget'), backupTargetToApi)),
  );

  app.get<ById>('/backup-targets/:id', ({ params }) =>
    requireManager(node).read((tx) => backupTargetToApi(requireTarget(tx, params.id))),
  );

  app.post('/backup-targets/create', async (request, reply) => {
    const control = controlFor(requireManager(node), request);
    const json = await readJson(request);
    const spec = { ...targetSpecFromApi(json), cluster: policyOf(json) };
    annotate(request, { Detail: spec.address });
    return reply.code(201).send(resultOf(await control.createBackupTarget({ spec })));
  });

  app.post<ById>('/backup-targets/:id/update', async (request) => {
    const control = controlFor(requireManager(node), request);
    const json = await readJson(request);
    const cluster = policyOf(json);
    const response = await control.updateBackupTarget({
      name: request.params.id,
      credentials: credentialsFromApi(json),
      cluster,
      removesCluster: !cluster && json.object('Cluster') !== undefined,
    });
    return resultOf(response);
  });

  app.post<ById>('/backup-targets/:id/verify', async (request, reply) => {
    const manager = requireManager(node);
    const readsData = (await readJson(request)).boolean('ReadData');
    const target = request.params.id;
    const run = await controlFor(manager, request).startVerify({ target, readsData });
    return reply.code(201).send(await runResponse(manager, request, run));
  });

  app.delete<ById>('/backup-targets/:id', async (request) => {
    const control = controlFor(requireManager(node), request);
    const force = new Query(request).flag('force');
    const { warnings } = await control.removeBackupTarget({ name: request.params.id, force });
    return { Warnings: warnings };
  });
};

function policyOf(body: JsonReader): BackupPolicy | undefined {
  const json = body.object('Cluster');
  if (!json) return undefined;
  return parseClusterPolicy({
    Schedule: json.string('Schedule'),
    TimeZone: json.string('TimeZone'),
    Keep: json.string('Keep'),
  });
}

function resultOf(response: BackupTargetResponse): BackupTargetResult {
  const { targetId, wasInitialized, warnings } = response;
  return { ID: targetId, Initialized: wasInitialized, Warnings: warnings };
}
