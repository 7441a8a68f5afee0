import type { IncomingMessage, ServerResponse } from 'node:http';
import { readAtMost } from '../../../common/async/read-at-most.ts';
import { invalid } from '../../../common/base/errors.ts';
import type { BackupJob, RestoreJob } from '../../../common/data/backups/jobs.ts';
import type { JobOptions } from '../../../common/data/backups/snapshot.ts';
import { TRANSFER_LIMITS } from '../../../common/limits/engine.ts';
import type { BackupJobs, RepositoryAccess } from '../../../worker/index.ts';
import { serveJob } from './job.ts';

export type BackupRequest =
  | { readonly step: 'probe'; readonly access: RepositoryAccess }
  | { readonly step: 'backup'; readonly access: RepositoryAccess; readonly job: BackupJob }
  | { readonly step: 'stage'; readonly access: RepositoryAccess; readonly job: RestoreJob }
  | { readonly step: 'install' | 'has-begun-install' | 'abandon'; readonly job: RestoreJob };

export interface ServeBackupComponents {
  readonly jobs: BackupJobs;
  readonly flushVolumes: () => Promise<void>;
}

/** Serves one step of a backup run. See `BACKUP_PATH`. */
export function serveBackup(
  components: ServeBackupComponents,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  return serveJob(response, async (options) => perform(components, await parse(request), options));
}

async function parse(request: IncomingMessage): Promise<BackupRequest> {
  const malformed = () => invalid('malformed backup request');
  const body = await readAtMost(request, TRANSFER_LIMITS.record.max, malformed);
  try {
    return JSON.parse(body.toString());
  } catch {
    // The parser's message would quote the credentials.
    throw malformed();
  }
}

async function perform(
  { flushVolumes, jobs }: ServeBackupComponents,
  request: BackupRequest,
  options: JobOptions,
): Promise<unknown> {
  switch (request.step) {
    case 'probe':
      return jobs.probe(request.access, options.signal);
    case 'backup':
      return jobs.backUp(request.access, request.job, options);
    case 'stage':
      return jobs.stage(request.access, request.job, options);
    case 'install': {
      const result = await jobs.install(request.job, options.signal);
      await flushVolumes();
      return result;
    }
    case 'has-begun-install':
      return jobs.hasBegunInstall(request.job, options.signal);
    case 'abandon':
      return jobs.abandon(request.job, options.signal);
    default:
      throw invalid('unknown backup step', 'Upgrade this node.');
  }
}
