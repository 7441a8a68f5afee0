import type { IncomingMessage, ServerResponse } from 'node:http';
import { json } from 'node:stream/consumers';
import type { VolumeOffer, VolumeTransfers } from '../../worker/index.ts';
import { badRequest, httpErrorOf } from '../api/http/errors.ts';
import type { TransferStep } from './protocol.ts';

const HEARTBEAT_MS = 10_000;
/** A final pass keeps containers from starting, and TCP takes far longer to notice a dead manager. */
const FINAL_PASS_IDLE_MS = 120_000;
const LINE_FEED = 0x0a;
/** Lines without content, for the steps that can be silent for minutes: hashing, syncing, verifying. */
const HEARTBEATS: Readonly<Record<string, string>> = { index: '\n', receive: '{}\n' };

/** Serves one step of a volume move. See `TRANSFER_PATH`. */
export async function serveTransfer(
  transfers: VolumeTransfers,
  query: URLSearchParams,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const ref = {
    id: query.get('id') ?? '',
    volume: query.get('volume') ?? '',
    epoch: Number(query.get('epoch')),
  };
  const closed = new AbortController();
  response.once('close', () => closed.abort(new Error('the manager closed the connection')));
  const { signal } = closed;
  let isAtLineStart = true;
  let idleMs = 0;
  const write = (chunk: Buffer) =>
    new Promise<void>((resolve) => {
      idleMs = 0;
      isAtLineStart = chunk.at(-1) === LINE_FEED;
      response.write(chunk, () => resolve());
    });
  async function* input(): AsyncGenerator<Buffer> {
    for await (const chunk of request) {
      idleMs = 0;
      yield chunk;
    }
  }
  const io = { input: input(), write, signal };
  const steps: Record<TransferStep, () => Promise<void>> = {
    offer: async () => write(Buffer.from(JSON.stringify(await transfers.offer(ref, signal)))),
    admit: async () => transfers.admit(ref, (await json(request)) as VolumeOffer, signal),
    index: () => transfers.index(ref, io),
    send: () => transfers.send(ref, false, io),
    'send-final': () => transfers.send(ref, true, io),
    receive: () => transfers.receive(ref, io),
    install: () => transfers.install(ref, signal),
    discard: () => transfers.discard(ref, signal),
  };
  const step = query.get('step') ?? '';
  const heartbeat = setInterval(() => {
    idleMs += HEARTBEAT_MS;
    if (step === 'send-final' && idleMs > FINAL_PASS_IDLE_MS) response.destroy();
    // Only once the input is complete: a stalled source must stay noticeable.
    if (request.complete && isAtLineStart && Object.hasOwn(HEARTBEATS, step))
      response.write(HEARTBEATS[step]);
  }, HEARTBEAT_MS);
  try {
    if (!Object.hasOwn(steps, step)) throw badRequest(`unknown transfer step "${step}"`);
    await steps[step as TransferStep]();
    response.end();
  } catch (error) {
    const { status, ...body } = httpErrorOf(error);
    if (!response.headersSent) response.writeHead(status).end(JSON.stringify(body));
    else if (step === 'receive') response.end(`\n${JSON.stringify(body)}\n`);
    else response.destroy();
  } finally {
    clearInterval(heartbeat);
  }
}
