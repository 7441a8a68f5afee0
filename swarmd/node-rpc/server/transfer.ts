import type { IncomingMessage, ServerResponse } from 'node:http';
import { json } from 'node:stream/consumers';
import { invalid } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/log/logger.ts';
import type { VolumeOffer, VolumeStandbys, VolumeTransfers } from '../../../worker/index.ts';
import { httpErrorOf } from '../../api/http/errors.ts';
import type { TransferStep } from '../protocol.ts';

const HEARTBEAT_MS = 10_000;
/** These keep containers from starting, and TCP takes far longer to notice a dead manager. */
const LOCKING_STEPS = ['send-final', 'backup-stopped'];
const LOCK_IDLE_MS = 120_000;
const LIVE_BACKUP_WARNING =
  '299 - "the volume is in use, so the backup may be inconsistent: use --stop"';
const LINE_FEED = 0x0a;
/** Lines without content, for the steps that can be silent for minutes: hashing, syncing, verifying. */
const HEARTBEATS: Readonly<Record<string, string>> = { index: '\n', receive: '{}\n' };

export interface ServeTransferComponents {
  readonly transfers: VolumeTransfers;
  readonly standbys: VolumeStandbys;
  readonly logger: Logger;
  readonly flushVolumes: () => Promise<void>;
}

/** Serves one step of a volume's move, backup or restore. See `TRANSFER_PATH`. */
export async function serveTransfer(
  { transfers, standbys, logger, flushVolumes }: ServeTransferComponents,
  query: URLSearchParams,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const ref = {
    id: query.get('id') ?? '',
    volume: query.get('volume') ?? '',
    epoch: Number(query.get('epoch')),
    isStamped: query.get('stamped') === 'true',
    mayShrink: query.get('may-shrink') === 'true',
  };
  const owner = query.get('owner') ?? undefined;
  const restore = { ...ref, owner, force: query.get('force') === 'true' };
  const { backups } = transfers;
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
    'data-id': () => write(Buffer.from(transfers.dataId(ref))),
    index: () => transfers.index(ref, io, query.get('data') ?? ''),
    send: () => transfers.send(ref, false, io),
    'send-final': () => transfers.send(ref, true, io),
    receive: () => transfers.receive(ref, io),
    install: () => transfers.install(ref, signal),
    discard: () => transfers.discard(ref, signal),
    inspect: async () => backups.check(ref.volume),
    backup: () => {
      if (backups.isInUse(ref.volume)) response.setHeader('warning', LIVE_BACKUP_WARNING);
      return backups.backUp(ref.volume, false, { signal, write }, owner);
    },
    'backup-stopped': () => backups.backUp(ref.volume, true, { signal, write }, owner),
    unpack: () => backups.unpack(restore, false, io),
    'unpack-running': () => backups.unpack(restore, true, io),
    replace: async () => {
      const keptAs = await backups.replace(restore, signal);
      await flushVolumes();
      if (keptAs) await write(Buffer.from(keptAs));
    },
    abandon: () => backups.abandon(restore, signal),
    ...(query.get('standby') === 'true' && {
      index: () => standbys.target.index(ref, io),
      send: () => standbys.source.send(ref, io),
      receive: () => standbys.target.receive(ref, io),
    }),
  };
  const step = query.get('step') ?? '';
  const heartbeat = setInterval(() => {
    idleMs += HEARTBEAT_MS;
    if (LOCKING_STEPS.includes(step) && idleMs > LOCK_IDLE_MS) response.destroy();
    // Only once the input is complete: a stalled source must stay noticeable.
    if (request.complete && isAtLineStart && Object.hasOwn(HEARTBEATS, step))
      response.write(HEARTBEATS[step]);
  }, HEARTBEAT_MS);
  try {
    if (!Object.hasOwn(steps, step)) throw invalid(`unknown transfer step "${step}"`);
    await steps[step as TransferStep]();
    response.end();
  } catch (error) {
    const { status, ...body } = httpErrorOf(error);
    if (!response.headersSent) response.writeHead(status).end(JSON.stringify(body));
    else if (step === 'receive') response.end(`\n${JSON.stringify(body)}\n`);
    else {
      // A broken stream carries no cause, so the log is the only place for it.
      if (!signal.aborted)
        logger.warn({ volume: ref.volume, step, err: body.message }, 'volume transfer failed');
      response.destroy();
    }
  } finally {
    clearInterval(heartbeat);
  }
}
