// The stream of changes from a volume to its staged copy. Nodes of different releases exchange it.

import { ByteReader } from '../../../../common/async/byte-reader.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import type { Entry } from '../../../../common/formats/tar/entry.ts';
import type { Extent } from '../../../../common/formats/tar/sparse-map.ts';
import { TRANSFER_LIMITS } from '../../../../common/limits/engine.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';
import type { VolumeStamp } from '../../../../proto/gen/swarm/volumes.ts';
import type { Reply } from '../../files/helper/reply.ts';
import type { TreeSize } from './tree-summary.ts';

/** What a copy takes along from its source, beside the files. */
export interface Origin {
  /** The source's sealed stamp, in the final pass of a stamped move. */
  readonly stamp?: VolumeStamp | undefined;
  readonly labels: Readonly<Record<string, string>>;
  /** The transfers that led to this copy, oldest first. */
  readonly transfers: readonly string[];
}

export interface PassProgress {
  readonly bytes: number;
  readonly totalBytes: number;
  readonly files: number;
  readonly totalFiles: number;
}

export type Frame =
  /** `generation` names the index that the changes apply to. Nodes of 0.2.0 know no probes. */
  | {
      readonly op: 'begin';
      readonly generation: string;
      readonly isFinal: boolean;
      readonly hasProbes?: boolean;
    }
  /** With `isPatch`, the staged file keeps the blocks that are not sent. */
  | {
      readonly op: 'entry';
      readonly entry: Entry;
      readonly stamp: string;
      readonly isPatch: boolean;
    }
  /** A block of the last entry. The body has the data of `extents`; the rest is a hole, or stays if `isPartial`. */
  | {
      readonly op: 'block';
      readonly block: number;
      readonly extents: readonly Extent[];
      readonly hash?: string | undefined;
      readonly isPartial?: boolean | undefined;
    }
  /** Asks how the receiver's blocks of the last entry differ from these. */
  | {
      readonly op: 'probe';
      readonly blocks: readonly { block: number; hash?: string | undefined }[];
    }
  /** The blocks of the last entry from `from`, and before `to`, have no data. */
  | { readonly op: 'hole'; readonly from: number; readonly to: number }
  | { readonly op: 'remove'; readonly path: string }
  | { readonly op: 'progress'; readonly progress: PassProgress }
  | { readonly op: 'error'; readonly reply: Reply }
  | { readonly op: 'end'; readonly size: TreeSize; readonly origin: Origin };

export type FrameOf<Op> = Extract<Frame, { op: Op }>;

export interface ProbeAnswer {
  /**
   * For each block: null if it is the same, '' to ask for all of it, or the hashes of its pages.
   * An empty list acknowledges the `end` frame.
   */
  readonly pages: readonly (string | null)[];
}

/** A line of the receiver's response. */
export type PassReport = PassProgress | ProbeAnswer;

const PREFIX_BYTES = 8;

/** The lengths of the JSON and of the body, then both. */
export function encodeFrame(frame: Frame, body: readonly Buffer[] = []): Buffer {
  const json = Buffer.from(JSON.stringify(frame));
  const bytes = Buffer.concat([Buffer.alloc(PREFIX_BYTES), json, ...body]);
  bytes.writeUInt32BE(json.length, 0);
  bytes.writeUInt32BE(bytes.length - PREFIX_BYTES - json.length, 4);
  return bytes;
}

export async function* decodeFrames(
  input: AsyncIterable<Buffer>,
): AsyncGenerator<[frame: Frame, body: Buffer]> {
  const reader = new ByteReader(input, interrupted);
  while (!(await reader.isAtEnd())) {
    const prefix = await reader.exactly(PREFIX_BYTES);
    const [jsonBytes, bodyBytes] = [prefix.readUInt32BE(0), prefix.readUInt32BE(4)];
    checkLimit(TRANSFER_LIMITS.record, 'volume transfer', jsonBytes + bodyBytes);
    const frame = JSON.parse((await reader.exactly(jsonBytes)).toString()) as Frame;
    yield [frame, await reader.exactly(bodyBytes)];
  }
}

export function interrupted(): SwarmError {
  return new SwarmError('SWM_UNAVAILABLE', 'the transfer was interrupted');
}
