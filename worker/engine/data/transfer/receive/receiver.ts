import { createReadStream } from 'node:fs';
import { rm } from 'node:fs/promises';
import { syncDirectory } from '../../../../../common/system/storage/atomic-file.ts';
import { resultOf } from '../../../files/helper/reply.ts';
import {
  decodeFrames,
  type FrameOf,
  interrupted,
  type Origin,
  type PassReport,
} from '../frames.ts';
import { indexPath, readIndex, writeIndex } from '../staged-index.ts';
import type { TreeSize } from '../tree-summary.ts';
import { Pass } from './pass.ts';

export interface ReceivedPass {
  readonly isFinal: boolean;
  readonly origin: Origin;
  readonly sourceSize: TreeSize;
}

/**
 * Applies a sender's frames to `staging`. Returns once the changes are on disk and verified. The
 * replay of a journal keeps the old index until then, because a crash repeats it from the start.
 */
export async function* receiveChanges(
  staging: string,
  input: AsyncIterable<Buffer>,
  { isReplay = false, onWork = () => {} }: { isReplay?: boolean; onWork?: () => void } = {},
): AsyncGenerator<PassReport, ReceivedPass> {
  const { generation, rows } = await readIndex(createReadStream(indexPath(staging)));
  const pass = new Pass(staging, rows, onWork);
  try {
    let isFinal = false;
    let hasProbes = false;
    let end: FrameOf<'end'> | undefined;
    for await (const [frame, body] of decodeFrames(input)) {
      if (frame.op === 'begin') {
        // Another pass has changed the staged copy since the sender read its index.
        if (frame.generation !== generation) throw interrupted();
        ({ isFinal, hasProbes = false } = frame);
      } else if (frame.op === 'progress') yield frame.progress;
      else if (frame.op === 'probe') yield pass.answer(frame);
      else if (frame.op === 'error') resultOf(frame.reply);
      else if (frame.op === 'block') pass.writeBlock(frame, body);
      else if (frame.op === 'hole') pass.writeHole(frame);
      else if (frame.op === 'end') {
        end = frame;
        if (hasProbes) yield { pages: [] };
      } else {
        if (!pass.hasChanges && !isReplay) {
          await rm(indexPath(staging));
          await syncDirectory(staging);
        }
        await pass.change(frame, hasProbes);
      }
    }
    if (!end) throw interrupted();
    const { bytes, files } = end.size;
    yield { bytes, totalBytes: bytes, files, totalFiles: files };
    if (pass.hasChanges) {
      pass.finish(isFinal);
      await writeIndex(staging, { rows, size: end.size });
    }
    return { isFinal, origin: end.origin, sourceSize: end.size };
  } finally {
    pass.close();
  }
}
