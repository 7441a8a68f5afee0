import assert from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { systemClock } from '../../../../common/async/clock.ts';
import { systemRandom } from '../../../../common/base/random.ts';
import { silentLogger } from '../../../../common/log/logger.ts';
import { WriteAction, WriteContentRequest } from '../../../../proto/gen/containerd/content.ts';
import { withLease } from '../../../../worker/runtime/containerd/lease.ts';
import { Repository } from '../../../../worker/runtime/image/registry/registry.ts';
import { sha256 } from '../../../../worker/runtime/image/store/documents.ts';
import { parseReference } from '../../../../worker/runtime/image/store/reference.ts';
import { BlobFetcher } from '../../../../worker/runtime/image/transfer/blob-fetcher.ts';
import { Runtime } from '../../../../worker/runtime/runtime.ts';
import { eventually, skipReason } from '../engine/harness.ts';

const SIZE = 4000;
const PART = 1000;

type Answer = (request: IncomingMessage, response: ServerResponse, blob: Buffer) => void;

const offsetOf = ({ headers }: IncomingMessage) =>
  Number(/^bytes=(\d+)-$/.exec(headers.range ?? '')?.[1] ?? 0);

/** As the standard wants it. */
const ranges: Answer = (request, response, blob) => {
  const offset = offsetOf(request);
  if (offset === 0) return void response.end(blob);
  if (offset >= blob.length) return void response.writeHead(416).end();
  part(offset)(request, response, blob);
};

/** The rest from `start` on, whatever was asked for. */
const part =
  (start: number): Answer =>
  (request, response, blob) => {
    if (offsetOf(request) === 0) return void response.end(blob);
    const range = `bytes ${start}-${blob.length - 1}/${blob.length}`;
    response.writeHead(206, { 'content-range': range }).end(blob.subarray(start));
  };

describe('a download that an earlier one left unfinished', { skip: skipReason }, () => {
  let dir: string;
  let runtime: Runtime;
  let server: Server;
  let answer: (request: IncomingMessage, response: ServerResponse) => void;
  const components = { clock: systemClock, random: systemRandom, logger: silentLogger };

  before(async () => {
    dir = await mkdtemp(join(tmpdir(), 'swarm-runtime-'));
    runtime = new Runtime(components, { stateDir: join(dir, 'state'), runDir: join(dir, 'run') });
    await runtime.start();
    server = createServer((request, response) => answer(request, response));
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  });
  after(async () => {
    server?.closeAllConnections();
    server?.close();
    await runtime?.terminate();
    await rm(dir, { recursive: true, force: true });
  });

  /** Writes without a commit; resolves with what lets go of it. */
  const write = (digest: string, data: Buffer) =>
    new Promise<() => void>((resolve) => {
      const { client } = runtime;
      const call = client.duplex(client.content.write);
      call.on('error', () => {});
      call.once('data', () => resolve(() => call.cancel()));
      const action = { action: WriteAction.WRITE, ref: `layer-${digest}`, data, offset: 0 };
      call.write(WriteContentRequest.fromPartial(action));
    });

  /** Fetches `blob` from a registry that answers so; gives the ranges that it was asked for. */
  const fetched = (blob: Buffer, handler: Answer) =>
    withLease(runtime.client, randomUUID(), systemClock.now(), async (lease) => {
      const asked: string[] = [];
      answer = (request, response) => {
        asked.push(request.headers.range ?? 'all');
        handler(request, response, blob);
      };
      const { port } = server.address() as AddressInfo;
      const reference = parseReference(`127.0.0.1:${port}/app`);
      const repository = new Repository(reference, { insecureRegistries: [] });
      const fetcher = new BlobFetcher({ ...components, content: runtime.content });
      const digest = sha256(blob);
      await fetcher.fetch({ mediaType: 'x', digest, size: blob.length }, { repository, lease });
      assert.equal(sha256(await runtime.content.read(digest)), digest);
      return asked;
    });

  const cases: [string, (blob: Buffer) => Buffer, Answer, string[]][] = [
    ['is committed when nothing is missing', (blob) => blob, ranges, []],
    ['goes on', (blob) => blob.subarray(0, PART), ranges, ['bytes=1000-']],
    [
      'goes on at a registry that sends all of it',
      (blob) => blob.subarray(0, PART),
      (_, response, blob) => void response.end(blob),
      ['bytes=1000-'],
    ],
    [
      'goes on with a range that begins earlier',
      (blob) => blob.subarray(0, PART),
      part(PART - 100),
      ['bytes=1000-'],
    ],
    [
      'asks for all when the range begins later',
      (blob) => blob.subarray(0, PART),
      part(PART + 100),
      ['bytes=1000-', 'all'],
    ],
    [
      'asks for all when there is no such range',
      (blob) => blob.subarray(0, PART),
      (request, response, blob) => {
        if (request.headers.range) response.writeHead(416).end();
        else response.end(blob);
      },
      ['bytes=1000-', 'all'],
    ],
    ['begins anew when it is too long', (blob) => Buffer.concat([blob, blob]), ranges, ['all']],
    ['begins anew when it is something else', () => randomBytes(SIZE), ranges, ['all']],
    [
      'begins anew when its beginning is something else',
      () => randomBytes(PART),
      ranges,
      ['bytes=1000-', 'all'],
    ],
  ];
  for (const [name, left, handler, asked] of cases) {
    it(name, async () => {
      const blob = randomBytes(SIZE);
      const release = await write(sha256(blob), left(blob));
      release();
      assert.deepEqual(await fetched(blob, handler), asked);
    });
  }

  it('is waited for while another daemon works on it', async () => {
    const blob = randomBytes(SIZE);
    const release = await write(sha256(blob), blob.subarray(0, PART));
    const asked = fetched(blob, ranges);
    // Longer than containerd itself would wait.
    systemClock.setTimer(1500, release);
    assert.deepEqual(await asked, ['bytes=1000-']);
  });

  it('makes the watchdog doubt a containerd that takes nothing of it', async () => {
    const pid = Number(await readFile(join(dir, 'run/containerd.pid'), 'utf8'));
    await withLease(runtime.client, randomUUID(), systemClock.now(), async (lease) => {
      process.kill(pid, 'SIGSTOP');
      const written = runtime.content.writeBuffer(randomBytes(SIZE), 'x', { lease });
      await eventually(() => runtime.client.isAwaited).finally(() => process.kill(pid, 'SIGCONT'));
      await written;
    });
  });

  it('fails at once when the registry has something else', async () => {
    const blob = randomBytes(SIZE);
    const other = randomBytes(SIZE);
    let count = 0;
    const lying: Answer = (_, response) => {
      count += 1;
      response.end(other);
    };
    await assert.rejects(fetched(blob, lying), {
      code: 'SWM_INVALID_ARGUMENT',
      message: /^sha256:[0-9a-f]{64} failed verification: unexpected commit digest/,
    });
    assert.equal(count, 1);
  });
});
