import { createWriteStream } from 'node:fs';
import { mkdir, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import type { NodeObject } from '../../../../common/api/docker/objects.ts';
import { errorMessage } from '../../../../common/base/errors.ts';
import { CliError } from '../../../base/cli-error.ts';
import { ignoreNotFound } from '../../../client/client.ts';
import { dockerConfigDirectory } from '../../../contexts/docker-config.ts';
import { type LogsFlags, printLogs, requestLogs } from '../../../monitor/logs/print-logs.ts';
import type { Context } from '../../../output/context.ts';
import { TextOutput } from '../../../output/text-output.ts';
import { nodeName } from '../plan/membership.ts';

const FLAGS: LogsFlags = {
  tail: 'all',
  timestamps: true,
  resolve: true,
  taskIds: true,
  trunc: true,
};

/** Not in the working directory, which may be a build context. */
export function savedLogsPath({ env }: Pick<Context, 'env'>, node: NodeObject): string {
  const name = nodeName(node).replace(/[^\w.-]/g, '_');
  return join(dockerConfigDirectory(env), 'swarm-logs', `${name}-${node.ID}.log.gz`);
}

/** Downloads the logs of a node's tasks, which it deletes when it leaves. False if the managers are older than 0.4.0. */
export async function saveLogs(context: Context, node: NodeObject): Promise<boolean> {
  const path = savedLogsPath(context, node);
  const partial = `${path}.partial`;
  try {
    await mkdir(dirname(path), { recursive: true, mode: 0o700 });
    const answer = await requestLogs(context, `/nodes/${node.ID}/logs`, FLAGS).catch(
      ignoreNotFound,
    );
    if (!answer) return false;
    const gzip = createGzip();
    const output = { value: new TextOutput(() => gzip) };
    const toFile: Context = Object.create(context, { out: output, err: output });
    await Promise.all([
      pipeline(gzip, createWriteStream(partial, { mode: 0o600, flush: true })),
      printLogs(toFile, answer, FLAGS, { tty: false, highestSlot: 1 }).finally(() => gzip.end()),
    ]).finally(() => answer.destroy());
    await rename(partial, path);
    return true;
  } catch (error) {
    await rm(partial, { force: true }).catch(() => {});
    throw new CliError(
      `its logs could not be saved: ${errorMessage(error)}\nTo go on without them, add --no-save-logs.`,
    );
  }
}
