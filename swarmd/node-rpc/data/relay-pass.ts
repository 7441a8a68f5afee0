import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { PassThrough, type Readable } from 'node:stream';
import { safeCount } from '../../../common/base/safe-count.ts';
import type { CopyProgress } from '../../../manager/index.ts';
import type { ProbeAnswer } from '../../../worker/index.ts';
import type { ErrorBody } from '../../api/http/errors.ts';
import { jsonLines } from '../response.ts';
import { transferError } from './node-session.ts';

export interface RelayedPass {
  readonly index: () => Promise<IncomingMessage>;
  readonly send: (body: Readable) => Promise<IncomingMessage>;
  readonly receive: (body: Readable) => Promise<IncomingMessage>;
  /** The target's answers to probes follow its index. */
  readonly hasProbes: boolean;
  readonly targetName: string;
  readonly onProgress: (progress: CopyProgress) => void;
}

/** Connects the steps of one pass. Returns the bytes that the two nodes sent each other. */
export async function relayPass(pass: RelayedPass): Promise<number> {
  const { hasProbes, onProgress } = pass;
  let progress: CopyProgress = { bytes: 0, totalBytes: 0, files: 0, totalFiles: 0 };
  let sentBytes = 0;
  const count = (chunk: Buffer) => {
    sentBytes += chunk.length;
  };
  const index = await pass.index();
  const toSource = index.pipe(new PassThrough(), { end: !hasProbes });
  index.on('data', () => onProgress(progress));
  const changes = await pass.send(toSource.on('data', count));
  const report = await pass.receive(changes.on('data', count));
  for await (const line of jsonLines<Partial<CopyProgress> | ProbeAnswer | ErrorBody>(report)) {
    if ('code' in line) throw transferError(pass.targetName, line);
    if (!('pages' in line)) {
      progress = withCounts(progress, line);
      onProgress(progress);
    } else if (!hasProbes || toSource.writableEnded)
      throw new Error('received an unexpected answer');
    else if (line.pages.length === 0) {
      index.unpipe().resume();
      toSource.end();
    } else if (!toSource.write(`${JSON.stringify(line)}\n`)) await once(toSource, 'drain');
  }
  return sentBytes;
}

function withCounts(progress: CopyProgress, line: Partial<CopyProgress>): CopyProgress {
  const count = (key: keyof CopyProgress) => safeCount(line[key], progress[key]);
  return {
    bytes: count('bytes'),
    totalBytes: count('totalBytes'),
    files: count('files'),
    totalFiles: count('totalFiles'),
  };
}
