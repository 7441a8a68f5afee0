import assert from 'node:assert/strict';
import { fstatSync, writeSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { systemClock } from '../../../../common/async/clock.ts';
import { ROUTE_LIMITS } from '../../../../common/limits/routes.ts';
import { LogFile } from '../../../../netdriver/proxy/log-file.ts';
import { onEnd, tempDir } from '../../../support/cleanup.ts';

const LINE_BYTES = 1000;

async function logOf(t: TestContext, count: number): Promise<LogFile> {
  const log = new LogFile(systemClock, `${await tempDir(t)}/log`);
  onEnd(t, () => log.close());
  const lines = Array.from(
    { length: count },
    (_, index) => `${`#${index}`.padEnd(LINE_BYTES - 1)}\n`,
  );
  writeSync(log.open(), lines.join(''));
  return log;
}

async function evenLines(t: TestContext, log: LogFile, tail: number): Promise<number[]> {
  const parse = (line: string): string | undefined => /^#(\d*[02468]) /.exec(line)?.[1];
  const found: number[] = [];
  for await (const text of log.read({ tail, follow: false, parse }, t.signal))
    found.push(Number(text));
  return found;
}

test('the tail of the access log counts matching lines across chunks', async (t) => {
  const log = await logOf(t, 200);
  const all = Array.from({ length: 100 }, (_, index) => 2 * index);
  for (const tail of [0, 1, 32, 33, 34, 99, 100, Number.POSITIVE_INFINITY]) {
    assert.deepEqual(await evenLines(t, log, tail), all.slice(100 - tail));
  }
});

test('trimming frees the beginning of the access log', async (t) => {
  const { max } = ROUTE_LIMITS.accessLog;
  const log = await logOf(t, 12_000);
  log.trim();
  assert.ok(fstatSync(log.open()).blocks * 512 < 1.1 * max);
  const kept = await evenLines(t, log, Number.POSITIVE_INFINITY);
  assert.deepEqual([kept.length, kept.at(-1)], [Math.floor(max / LINE_BYTES / 2), 11_998]);
});
