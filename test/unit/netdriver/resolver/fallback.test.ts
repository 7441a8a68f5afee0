import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { silentLogger as logger } from '../../../../common/log/logger.ts';
import { FallbackResolver } from '../../../../netdriver/resolver/fallback/fallback-resolver.ts';
import { FallbackFiles } from '../../../../netdriver/resolver/fallback/files.ts';
import {
  QueryJournal,
  readQueryJournal,
} from '../../../../netdriver/resolver/fallback/query-journal.ts';
import { LastKnownNames } from '../../../../netdriver/resolver/last-known-names.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

function scratch(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'fallback-'));
  t.after(() => rmSync(directory, { recursive: true }));
  return directory;
}

const on = (nodeId: string, host: number) => ({ ip: `10.0.1.${host}`, nodeId, names: [nodeId] });

test('last known names outlast any wait for gossip, and then only those of silent nodes remain', () => {
  const known = new LastKnownNames([
    { id: 'web', endpoints: [on('heard', 1), on('gone', 2), on('silent', 3)] },
  ]);
  const progress = { isSynced: true, heard: new Set(['heard']), silent: new Set(['silent']) };
  const nodes = (...live: ReturnType<typeof on>[]) =>
    known.merge('web', live).map(({ nodeId }) => nodeId);
  for (const now of [0, 100_000]) known.expire({ ...progress, isSynced: false, now });
  known.expire({ ...progress, now: 200_000 });
  assert.deepEqual(nodes(on('new', 1)), ['new', 'gone', 'silent']);
  assert.deepEqual(known.expire({ ...progress, now: 203_000 }), ['web']);
  assert.deepEqual(nodes(), ['gone', 'silent']);
  known.expire({ ...progress, now: 215_000 });
  assert.deepEqual([nodes(), nodes(on('new', 4))], [['silent'], ['new']]);
  assert.deepEqual(known.expire({ ...progress, now: 216_000 }), []);
  known.expire({ ...progress, silent: new Set(), now: 217_000 });
  assert.ok(known.isEmpty);
});

test('a snapshot of many chunks loads whole, and a damaged or newer one is ignored', async (t) => {
  const files = new FallbackFiles({ logger }, scratch(t));
  const networks = [2_500, 0, 100].map((length) => ({
    id: `${length}`,
    name: 'back',
    driver: 'overlay' as const,
    subnets: [],
    groups: Array.from({ length }, (_, i) => ({ id: `${i}`, endpoints: [on('node', i)] })),
  }));
  await files.writeNames(networks);
  assert.deepEqual(files.readNames(), networks);
  for (const text of ['{', '{"networks":[{}]}', JSON.stringify({ version: 2, networks })]) {
    writeFileSync(join(files.directory, 'names.json'), text);
    assert.deepEqual(files.readNames(), []);
  }
});

test('containers that start together share one update of the holder, before the first starts', async (t) => {
  const clock = new VirtualClock();
  const fallback = new FallbackResolver({ clock, logger }, { runDir: scratch(t) });
  const resolvers = t.mock.fn(() => []);
  fallback.start({ resolvers, names: async () => [] });
  await clock.advance(1_000);
  resolvers.mock.resetCalls();
  for (let i = 0; i < 8; i++) {
    fallback.containersChanged({ isPending: true });
    await clock.advance(100);
  }
  assert.equal(resolvers.mock.callCount(), 0);
  for (let i = 0; i < 8; i++) {
    fallback.containerStarts();
    assert.equal(resolvers.mock.callCount(), 1);
    await clock.advance(100);
  }
});

test('the journal has the unanswered queries, up to its limits', (t) => {
  const directory = scratch(t);
  const journal = new QueryJournal(directory);
  t.after(() => journal.close());
  const query = (size: number) => ({
    containerId: 'one',
    from: { address: '127.0.0.1', port: size },
    data: Buffer.alloc(size, 10),
  });
  const answered = journal.add(query(300));
  journal.add(query(40));
  answered();
  assert.deepEqual(readQueryJournal(directory), [query(40)]);
  journal.add(query(2_000));
  journal.add(query(20));
  assert.deepEqual(readQueryJournal(directory), [query(20), query(40)]);
  for (let i = 0; i < 2_000; i++) journal.add(query(20));
  assert.equal(readQueryJournal(directory).length, 1_024);
});
