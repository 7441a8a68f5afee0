import type { FastifyRequest } from 'fastify';
import type { BackupRunObject } from '../../../../common/api/data/backups.ts';
import { invalid, SwarmError } from '../../../../common/base/errors.ts';
import { type ManagerApi, maySeeRun, type ReadTx } from '../../../../manager/index.ts';
import type { BackupRun, BackupRunRef } from '../../../../proto/gen/swarm/backups.ts';
import { restrictedAccess } from '../../access/access.ts';
import { annotate } from '../../audit/annotations.ts';
import type { RouteGroup } from '../../components.ts';
import { controlFor } from '../../control.ts';
import { backupRunToApi } from '../../convert/data/backups.ts';
import { requireManager } from '../../guards.ts';
import type { ById } from '../../http/params.ts';

/** The progress and history of backups, restores and verifications. */
export const backupRunRoutes: RouteGroup = (app, { node }) => {
  app.get('/backup-runs', (request) =>
    requireManager(node).read((tx) =>
      visibleRuns(tx, request)
        .sort((a, b) => Number(b.meta?.createdAt) - Number(a.meta?.createdAt))
        .map((run) => backupRunToApi(tx, run, restrictedAccess(request)?.caller)),
    ),
  );

  app.get<ById>('/backup-runs/:id', (request) =>
    requireManager(node).read((tx) => inspectRun(tx, request, request.params.id)),
  );

  app.post<ById>('/backup-runs/:id/cancel', async (request) => {
    const manager = requireManager(node);
    const { id } = await manager.read((tx) => findRun(tx, request, request.params.id));
    const run = await controlFor(manager, request).cancelBackupRun({ runId: id });
    return runResponse(manager, request, run);
  });
};

/** The run that an operation has written. Also gives the audit record its stack. */
export async function runResponse(
  manager: ManagerApi,
  request: FastifyRequest,
  { runId }: BackupRunRef,
): Promise<BackupRunObject> {
  const run = await manager.read((tx) => inspectRun(tx, request, runId));
  if (run.Stack) annotate(request, { Stack: run.Stack });
  return run;
}

function inspectRun(tx: ReadTx, request: FastifyRequest, prefix: string): BackupRunObject {
  return backupRunToApi(tx, findRun(tx, request, prefix), restrictedAccess(request)?.caller);
}

function visibleRuns(tx: ReadTx, request: FastifyRequest): BackupRun[] {
  const caller = restrictedAccess(request)?.caller;
  return [...tx.all('backupRun')].filter((run) => !caller || maySeeRun(caller, run));
}

function findRun(tx: ReadTx, request: FastifyRequest, prefix: string): BackupRun {
  const [run, other] = visibleRuns(tx, request).filter(({ id }) => prefix && id.startsWith(prefix));
  const hint = '"swarmctl backup runs" lists the runs.';
  if (!run) throw new SwarmError('SWM_NOT_FOUND', `run ${prefix} not found`, { hint });
  if (other) throw invalid(`run ID ${prefix} is ambiguous`, hint);
  return run;
}
