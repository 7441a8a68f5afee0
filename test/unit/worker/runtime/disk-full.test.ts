import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { silentLogger } from '../../../../common/log/logger.ts';
import { type LoadComponents, loadArchive } from '../../../../worker/runtime/image/archive/load.ts';
import { explainDiskFull } from '../../../../worker/runtime/image/store/disk-full.ts';
import { withRetries } from '../../../../worker/runtime/image/transfer/retries.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

test('a full disk ends a download at once, and the reason says what to do', async () => {
  const full = new Error('2 UNKNOWN: write /a/ingest/b/data: no space left on device');
  const components = { clock: new VirtualClock(), logger: silentLogger };
  let attempts = 0;
  const download = withRetries(components, { digest: 'sha256:1' }, async () => {
    attempts++;
    throw full;
  });
  await assert.rejects(download, full);
  assert.equal(attempts, 1);
  const { message } = explainDiskFull('app:v1', full) as Error;
  assert.match(message, /^no disk space left on this node for app:v1: free up space/);
  const other = new Error('reset');
  assert.equal(explainDiskFull('app:v1', other), other);
});

test('so does that of a load', async () => {
  const full = new Error('2 UNKNOWN: write /a/meta.db: no space left on device');
  const client = { leases: {}, call: () => Promise.reject(full) };
  const components = { client, now: () => 0 } as unknown as LoadComponents;
  const loading = loadArchive(components, Readable.from([]), { leaseId: 'a' });
  await assert.rejects(loading, /no disk space left on this node for the archive: free up space/);
});
