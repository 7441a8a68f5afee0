import assert from 'node:assert/strict';
import { appendFile, readdir, readFile, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import type { AuditEvent } from '../../../../common/api/access/audit.ts';
import { AUDIT_LIMITS } from '../../../../common/limits/audit.ts';
import { silentLogger } from '../../../../common/log/logger.ts';
import { checksumOf } from '../../../../common/system/storage/checksum.ts';
import { SegmentLog } from '../../../../swarmd/audit/segment-log.ts';
import { tempDir } from '../../../support/cleanup.ts';
import { eventually } from '../../../support/eventually.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';
import { testLog } from './log.ts';

function event(name: string, rest: Partial<AuditEvent> = {}): AuditEvent {
  return {
    User: 'ann',
    Via: 'token',
    Action: 'service.update',
    Object: name,
    Outcome: 'ok',
    ...rest,
  };
}

const names = (records: readonly AuditEvent[]) => records.map((record) => record.Object);

async function onlyFile(directory: string): Promise<string> {
  const [name, ...others] = await readdir(directory);
  assert.deepEqual(others, []);
  return join(directory, name as string);
}

test('records survive a restart in private files, and cursors a clock that went back', async (t) => {
  const first = await testLog(t, { clock: new VirtualClock(5_000) });
  first.audit.record(event('a'));
  const { cursor } = await first.audit.read({ limit: 0 });
  await first.audit.stop();
  const { directory } = first;
  assert.equal((await stat(directory)).mode & 0o777, 0o700);
  assert.equal((await stat(await onlyFile(directory))).mode & 0o777, 0o600);
  const second = await testLog(t, { clock: new VirtualClock(1_000), directory });
  second.audit.record(event('b'));
  assert.deepEqual(names(await second.records()).sort(), ['a', 'b']);
  assert.deepEqual(names(await second.records({ after: cursor })), ['b']);
});

test('a query selects by time, filters and limit', async (t) => {
  const clock = new VirtualClock(1_000);
  const { audit, records } = await testLog(t, { clock });
  const events = [
    event('web', { Stack: 'shop' }),
    event('host2/web.1.abc', { Action: 'container.exec', User: 'bob' }),
    event('webby', { Outcome: 'refused' }),
    event('db', { Action: 'service.remove', Outcome: 'failed' }),
  ];
  for (const one of events) {
    audit.record(one);
    await clock.advance(1_000);
  }
  const selected = async (query: Parameters<typeof records>[0]) =>
    names(await records(query)).map((name) => names(events).indexOf(name));
  assert.deepEqual(await selected({ since: 2_000, until: 3_000 }), [1, 2]);
  assert.deepEqual(await selected({ filters: { object: ['web'] } }), [0, 1]);
  assert.deepEqual(await selected({ filters: { action: ['exec', 'service.remove'] } }), [1, 3]);
  assert.deepEqual(await selected({ filters: { action: ['service'], outcome: ['ok'] } }), [0]);
  assert.deepEqual(await selected({ filters: { user: ['bob'] } }), [1]);
  assert.deepEqual(await selected({ filters: { stack: ['shop'] } }), [0]);
  assert.deepEqual(await selected({ limit: 2 }), [2, 3]);
  assert.equal((await audit.read({ limit: 3 })).isTruncated, true);
  assert.equal((await audit.read({ limit: 4 })).isTruncated, false);
});

test('a reader sees each record once while it moves from memory to disk', async (t) => {
  const { audit } = await testLog(t);
  const seen: unknown[] = [];
  let after = 0;
  for (let i = 0; i < 100; i++) {
    audit.record(event(`${i}`));
    const { cursor, problems, records } = await audit.read({ after, limit: 10 });
    assert.deepEqual(problems, []);
    seen.push(...names(records));
    after = cursor;
  }
  assert.deepEqual(
    seen,
    Array.from({ length: 100 }, (_, i) => `${i}`),
  );
});

test('the oldest segments are deleted beyond the size limit', async (t) => {
  const directory = await tempDir(t);
  const maxBytes = 600_000;
  const components = { clock: new VirtualClock(), logger: silentLogger };
  const log = new SegmentLog(components, { directory, name: 'changes', maxBytes });
  const base = { ...event('x'.repeat(300)), Node: 'host1', Time: '' };
  for (let Sequence = 1; Sequence <= 3_000; Sequence++) log.append({ ...base, Sequence });
  await log.close();
  let bytes = 0;
  for (const name of await readdir(directory)) bytes += (await stat(join(directory, name))).size;
  assert.ok(bytes <= maxBytes && bytes > maxBytes / 2, `${bytes} bytes`);
  const kept: number[] = [];
  for await (const batch of log.newestFirst(0, assert.ifError)) {
    kept.push(...batch.map(({ Sequence }) => Sequence));
  }
  assert.deepEqual(
    kept,
    Array.from(kept, (_, i) => 3_000 - i),
  );
});

test('a file that was deleted while open is created again', async (t) => {
  const clock = new VirtualClock();
  const directory = await tempDir(t);
  const log = new SegmentLog(
    { clock, logger: silentLogger },
    { directory, name: 'a', maxBytes: 1e6 },
  );
  const base = { ...event('web'), Node: 'host1', Time: '' };
  log.append({ ...base, Sequence: 1 });
  await log.flush();
  await rm(await onlyFile(directory));
  clock.pass(1_000);
  log.append({ ...base, Sequence: 2 });
  await log.close();
  assert.match(await readFile(await onlyFile(directory), 'utf8'), /"Sequence":2/);
});

test('a flood of refusals is counted, and hides neither changes nor other clients', async (t) => {
  const clock = new VirtualClock();
  const { audit, directory, logged, records } = await testLog(t, { clock });
  const { max } = AUDIT_LIMITS.refusals;
  for (let i = 0; i < 1_000; i++) audit.record(event('flood', { Outcome: 'refused' }));
  audit.record(event('other', { Outcome: 'refused', User: 'bob' }));
  audit.record(event('change'));
  await clock.advance(10_000);
  const [other, change, summary] = (await records()).slice(max);
  assert.deepEqual(
    [other?.Object, change?.Object, summary?.User, summary?.Detail],
    ['other', 'change', 'ann', `${1_000 - max} more refusals`],
  );
  assert.equal(logged.length, max + 3);
  // No timer is left once the files are closed.
  await eventually(() => {
    clock.pass(1_000);
    assert.equal(clock.pending, 0);
  });
  for (let i = 0; i < 1_000; i++) audit.record(event('x', { Outcome: 'refused', From: `${i}` }));
  assert.equal(logged.length, 2 * max + 3 + AUDIT_LIMITS.refusedClients.max);
  await audit.stop();
  const kinds = (await readdir(directory)).map((name) => name.split('-')[0]);
  assert.deepEqual(kinds.sort(), ['changes', 'refusals']);
});

test('on a full disk records wait in memory, and are written once there is space', async (t) => {
  const first = await testLog(t);
  const { audit, directory } = first;
  audit.record(event('before'));
  await audit.stop();
  const file = await onlyFile(directory);
  const content = await readFile(file);
  await rm(file);
  await symlink('/dev/full', file);
  audit.record(event('waiting'));
  await audit.stop();
  for (let i = 0; i < AUDIT_LIMITS.unwritten.max; i++) audit.record(event('waiting'));
  await rm(file);
  await writeFile(file, content);
  const { problems, records } = await audit.read({ limit: 5_000 });
  assert.equal(records.length, 1 + AUDIT_LIMITS.unwritten.max);
  assert.deepEqual(problems, [
    'cannot write the audit log: ENOSPC',
    '1 records were lost to write errors',
  ]);
  await audit.stop();
  assert.deepEqual(await (await testLog(t, { directory })).records(), records);
});

test('damaged, torn and newer records are skipped with a warning', async (t) => {
  const first = await testLog(t);
  const { directory } = first;
  for (const name of ['flipped', 'intact']) first.audit.record(event(name));
  await first.audit.stop();
  const file = await onlyFile(directory);
  await writeFile(file, (await readFile(file, 'utf8')).replace('flipped', 'flopped'));
  await appendFile(
    file,
    `{"version":2,"checksum":"${checksumOf('{"version":2}')}"}\n{"version":1,"Ti`,
  );
  const { audit } = await testLog(t, { directory });
  audit.record(event('later'));
  await audit.stop();
  const { problems, records } = await audit.read({ limit: 10 });
  assert.deepEqual(names(records), ['intact', 'later']);
  assert.deepEqual(problems, [
    'damaged records were skipped',
    'records of a newer release were skipped',
  ]);
});

test('long fields are truncated, and control characters escaped', async (t) => {
  const { audit, records } = await testLog(t);
  audit.record(event('a\n\x1b[2J\u202e', { Detail: '\0'.repeat(10_000) }));
  const [record] = await records();
  assert.equal(record?.Object, 'a\\u000a\\u001b[2J\\u202e');
  assert.ok((record?.Detail?.length ?? 0) <= AUDIT_LIMITS.field.max, 'bounded');
});

test('a burst of replicated records shares a write, for which no other record waits', async (t) => {
  const clock = new VirtualClock(1_000);
  const { audit, directory, records } = await testLog(t, { clock });
  const replicated = (name: string) => audit.record(event(name), { stamp: audit.stampChange() });
  const onDisk = (count: number) =>
    eventually(async () => {
      const text = await readFile(await onlyFile(directory), 'utf8');
      assert.equal(text.split('\n').length - 1, count);
    });
  replicated('a');
  await onDisk(1);
  replicated('b');
  replicated('c');
  assert.deepEqual(names(await records()), ['a', 'b', 'c']);
  await clock.advance(20);
  await onDisk(3);
  replicated('d');
  audit.record(event('e', { Action: 'container.exec' }));
  await onDisk(5);
});
