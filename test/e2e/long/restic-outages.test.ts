// @needs restic rclone

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { type TestContext, test } from 'node:test';
import { RESTIC_LIMITS } from '../../../common/limits/restic.ts';
import { type BackupServer, startS3 } from '../../support/backup-servers.ts';
import { onEnd } from '../../support/cleanup.ts';
import { freePort, LOOPBACK } from '../../support/loopback.ts';
import {
  OPTIONS,
  restoreJob,
  rig,
  signal,
  targetAt,
} from '../../unit/worker/engine/data/restic/rig.ts';
import { AS_ROOT } from '../../unit/worker/engine/data/transfer/trees.ts';

/** Longer than the stall timeout of a listing. */
const OUTAGE_MS = 35_000;
const ERRORS = {
  500: ['InternalError', 'We encountered an internal error. Please try again.'],
  503: ['SlowDown', 'Please reduce your request rate.'],
} as const;

/** A proxy whose outage begins with the first request that matches. */
async function faultyProxy(t: TestContext, server: BackupServer) {
  let outage: { status: keyof typeof ERRORS; from: RegExp; endsAt?: number } | undefined;
  let refused = 0;
  let isFull = false;
  const proxy = createServer((incoming, response) => {
    const { method, url: path, headers } = incoming;
    if (outage?.from.test(`${method} ${path}`)) outage.endsAt ??= performance.now() + OUTAGE_MS;
    const isOut = outage?.endsAt && performance.now() < outage.endsAt;
    if (isOut || (isFull && method === 'PUT')) {
      const status = outage?.status ?? 500;
      const [code, message] = ERRORS[status];
      refused++;
      incoming
        .resume()
        .on('end', () =>
          response
            .writeHead(status)
            .end(`<Error><Code>${code}</Code><Message>${message}</Message></Error>`),
        );
      return;
    }
    const upstream = request(
      { host: LOOPBACK, port: server.port, method, path, headers },
      (answer) => answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
    );
    incoming.pipe(upstream.on('error', () => response.destroy()));
  });
  const port = await freePort();
  await once(proxy.listen(port, LOOPBACK), 'listening');
  onEnd(t, async () => proxy.close().closeAllConnections());
  return {
    address: server.address.replace(`:${server.port}/`, `:${port}/`),
    refused: () => refused,
    fail(status: keyof typeof ERRORS, from: RegExp): void {
      outage = { status, from };
    },
    /** Every write fails from now on, as at a server whose disk is full. */
    fill(): void {
      isFull = true;
    },
  };
}

test("S3's temporary errors end no job", { ...AS_ROOT, concurrency: true }, async (t) => {
  const server = await startS3();
  onEnd(t, () => server.stop());
  const source = await rig(t);
  await source.executor.prepare(targetAt(server), signal);
  await source.write('db', 'saved');
  const backups = await source.backUp(targetAt(server), ['db']);
  const during = async (status: keyof typeof ERRORS, from: RegExp) => {
    const proxy = await faultyProxy(t, server);
    proxy.fail(status, from);
    return { proxy, node: await rig(t), target: targetAt({ ...server, address: proxy.address }) };
  };

  await Promise.all([
    t.test('a backup', async () => {
      const { proxy, node, target } = await during(500, /^PUT .*\/data\//);
      await node.write('other', 'new');
      assert.equal((await node.backUp(target, ['other'])).length, 1);
      assert.ok(proxy.refused() > 0);
    }),
    t.test('a restore', async () => {
      const { proxy, node, target } = await during(503, /^GET .*\/data\//);
      const job = restoreJob(backups);
      await node.executor.stage(target, job, OPTIONS);
      await node.executor.install(job, signal);
      assert.equal(node.read('db'), 'saved');
      assert.ok(proxy.refused() > 0);
    }),
    t.test('a restore from a full target soon does without a lock', async () => {
      const proxy = await faultyProxy(t, server);
      proxy.fill();
      const [node, job] = [await rig(t), restoreJob(backups)];
      await node.executor.stage(targetAt({ ...server, address: proxy.address }), job, OPTIONS);
      await node.executor.install(job, signal);
      assert.equal(node.read('db'), 'saved');
      // restic's S3 client sends each attempt three times, and one more may start before it is stopped.
      const most = 3 * (RESTIC_LIMITS.queryAttempts.max + 1);
      assert.ok(proxy.refused() > 0 && proxy.refused() <= most, `${proxy.refused()} writes`);
    }),
    ...([500, 503] as const).map((status) =>
      t.test(`a listing, with ${status}`, async () => {
        const { proxy, node, target } = await during(status, status === 500 ? /./ : /snapshots/);
        const listed = await node.executor.list(target, 'volumes', signal);
        assert.ok(listed.some(({ volume }) => volume === 'db'));
        assert.ok(proxy.refused() > 0);
      }),
    ),
  ]);
});
