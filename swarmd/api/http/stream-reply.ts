import { pipeline } from 'node:stream/promises';
import type { FastifyReply } from 'fastify';
import { errorMessage } from '../../../common/base/errors.ts';
import { frame } from '../../../common/docker/containers/multiplex.ts';
import { RESPONSE_LIMITS } from '../../../common/limits/http.ts';
import { FailedStep } from '../../../worker/index.ts';
import { httpErrorOf } from './errors.ts';

export const RAW_STREAM = 'application/vnd.docker.raw-stream';
export const MULTIPLEXED_STREAM = 'application/vnd.docker.multiplexed-stream';
export const TAR = 'application/x-tar';

/** Aborted when the client goes away before its answer is complete. */
export function clientSignal(reply: FastifyReply): AbortSignal {
  const gone = new AbortController();
  const onClose = () => {
    if (!reply.raw.writableFinished) gone.abort(new Error('the client closed the connection'));
  };
  if (reply.raw.destroyed) onClose();
  else reply.raw.once('close', onClose);
  return gone.signal;
}

/** Sends the status and headers now, before there is any body. */
export function openStream(reply: FastifyReply, contentType: string): void {
  if (reply.sent) return;
  for (const [key, value] of Object.entries(reply.getHeaders())) {
    if (value !== undefined) reply.raw.setHeader(key, value);
  }
  reply.hijack();
  reply.raw.writeHead(200, { 'content-type': contentType });
  reply.raw.flushHeaders();
}

/**
 * Streams a body at the pace of the client. A source that fails half-way breaks the connection off,
 * since the status is already sent; a client that leaves stops the source.
 */
export async function streamReply(
  reply: FastifyReply,
  contentType: string,
  source: AsyncIterable<Uint8Array | string>,
): Promise<void> {
  openStream(reply, contentType);
  try {
    await pipeline(source, reply.raw);
  } catch (error) {
    reply.log.debug({ reqId: reply.request.id, err: error }, 'a streamed response ended early');
    reply.raw.destroy();
  }
}

/** Streams a log: as it is from a terminal, else in frames, a failure in the last of them. */
export function logReply(
  reply: FastifyReply,
  tty: boolean,
  source: AsyncIterable<Buffer>,
): Promise<void> {
  if (tty) return streamReply(reply, RAW_STREAM, source);
  return streamReply(reply, MULTIPLEXED_STREAM, endingInError(source));
}

/**
 * JSON lines for as long as `run` works. A failure before the first line is an ordinary error; later
 * it is a last line with `errorDetail`, as Docker's clients expect it.
 */
export async function progressReply(
  reply: FastifyReply,
  run: (emit: (line: object) => void) => Promise<void>,
): Promise<void> {
  const emit = (line: object) => {
    openStream(reply, 'application/json');
    if (reply.raw.destroyed) return;
    reply.raw.write(`${JSON.stringify(line)}\r\n`);
    if (reply.raw.writableLength <= RESPONSE_LIMITS.pendingBytes.max) return;
    reply.log.warn(
      { reqId: reply.request.id },
      'closed the connection of a client that stopped reading progress messages',
    );
    reply.raw.destroy();
  };
  try {
    await run(emit);
  } catch (error) {
    if (!reply.sent) throw error;
    const { message, code } = httpErrorOf(error);
    reply.log.debug(
      { reqId: reply.request.id },
      `streaming operation failed: ${errorMessage(error)}`,
    );
    // Docker clients parse `errorDetail.code` as an integer, so the error code goes beside `error`.
    const exit = error instanceof FailedStep ? { code: error.exitCode } : {};
    emit({ errorDetail: { ...exit, message }, error: message, code });
  }
  openStream(reply, 'application/json');
  reply.raw.end();
}

/** The frames of `source`; if it fails, the reason is the last one, and no failure any more. */
async function* endingInError(source: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
  try {
    yield* source;
  } catch (error) {
    yield frame('error', Buffer.from(httpErrorOf(error).message));
  }
}
