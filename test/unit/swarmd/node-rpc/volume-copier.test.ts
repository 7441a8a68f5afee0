import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { CopyProgress, Transfer } from '../../../../manager/index.ts';
import { NodeVolumeCopier } from '../../../../swarmd/node-rpc/data/volume-copier.ts';
import { onEnd, tempDir } from '../../../support/cleanup.ts';

const { signal } = new AbortController();
const transfer: Transfer = { id: 'id', volume: 'data', fromNodeId: 'a', toNodeId: 'b', epoch: 1 };

/** A copier whose nodes respond to every step with `body`. */
async function copierFor(t: TestContext, body: string): Promise<NodeVolumeCopier> {
  const socketPath = join(await tempDir(t), 'node');
  const server = http.createServer((request, response) => {
    request.resume().once('end', () => response.end(body));
  });
  await once(server.listen(socketPath), 'listening');
  onEnd(t, () => server.close().closeAllConnections());
  return new NodeVolumeCopier({
    engines: () => ({
      request: (_node, { method, path }) => http.request({ socketPath, method, path }),
    }),
    nodeName: (id) => id,
    imagesOf: () => [],
  });
}

test('progress from a node is reduced to counts that the store can decode', async (t) => {
  const line = { bytes: 2 ** 60, totalBytes: 'canary', files: 3, totalFiles: -1, other: 1 };
  const copier = await copierFor(t, `${JSON.stringify(line)}\n`);
  const reports: CopyProgress[] = [];
  await copier.copy(transfer, { isFinal: false, signal, onProgress: (one) => reports.push(one) });
  assert.deepEqual(reports.at(-1), { bytes: 0, totalBytes: 0, files: 3, totalFiles: 0 });
});

test('the leader does not buffer an oversized response of a node', async (t) => {
  const copier = await copierFor(t, 'x'.repeat(9 * 1024 * 1024));
  await assert.rejects(copier.check(transfer, signal), /response is larger than/);
});
