import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { pino } from 'pino';
import { silentLogger } from '../../../../../common/log/logger.ts';
import { PrivateContainerd } from '../../../../../worker/runtime/containerd/daemon.ts';
import { onEnd, tempDir } from '../../../../support/cleanup.ts';
import { eventually } from '../../../../support/eventually.ts';
import { VirtualClock } from '../../../../support/virtual-clock.ts';

/** Listens when there is a file `go` beside it. */
const slowProgram = (dir: string, socket: string) => `#!${process.execPath}
const timer = setInterval(() => {
  if (!require('node:fs').existsSync('${dir}/go')) return;
  clearInterval(timer);
  require('node:net').createServer().listen('${socket}');
}, 10);
`;

test('a containerd that starts slowly is waited for while it lives, and named once', async (t) => {
  const dir = await tempDir(t);
  const clock = new VirtualClock();
  const warnings: string[] = [];
  const logger = pino({}, { write: (line) => void warnings.push(JSON.parse(line).msg) });
  const binary = join(dir, 'program');
  const containerd = new PrivateContainerd(
    { clock, logger },
    { stateDir: join(dir, 'state'), runDir: dir, binary },
  );
  await writeFile(binary, slowProgram(dir, containerd.paths.socket), { mode: 0o755 });
  onEnd(t, () => containerd.terminate());
  const started = containerd.ensure();
  await eventually(() => {
    clock.pass(60_000);
    assert.deepEqual(warnings, ['started containerd', 'still waiting for containerd to respond']);
  });
  await writeFile(join(dir, 'go'), '');
  await started;
  assert.equal(warnings.length, 2);
});

test('slow readiness checks back off, leaving it the CPU', async (t) => {
  const dir = await tempDir(t);
  let looks = 0;
  const clock = Object.assign(new VirtualClock(), { monotonic: () => 100 * looks++ });
  const binary = join(dir, 'program');
  const containerd = new PrivateContainerd(
    { clock, logger: silentLogger },
    { stateDir: join(dir, 'state'), runDir: dir, binary },
  );
  const program = `setTimeout(() => require('fs').writeFileSync('${dir}/go', ''), 500);`;
  const text = slowProgram(dir, containerd.paths.socket);
  await writeFile(binary, text + program, { mode: 0o755 });
  onEnd(t, () => containerd.terminate());
  await containerd.ensure();
  // Every ten milliseconds would be fifty and more.
  assert.ok(looks < 25, `the clock was asked ${looks} times`);
});

test('one of an earlier daemon that has lost its socket is replaced', async (t) => {
  const dir = await tempDir(t);
  const clock = new VirtualClock();
  const binary = join(dir, 'program');
  const containerd = new PrivateContainerd(
    { clock, logger: silentLogger },
    { stateDir: join(dir, 'state'), runDir: dir, binary },
  );
  const { pidFile, socket } = containerd.paths;
  await writeFile(binary, slowProgram(dir, socket), { mode: 0o755 });
  await writeFile(join(dir, 'go'), '');
  onEnd(t, () => containerd.terminate());
  await containerd.ensure();
  const first = await readFile(pidFile, 'utf8');
  await rm(socket);
  const again = containerd.ensure();
  await eventually(async () => {
    clock.pass(60_000);
    assert.notEqual(await readFile(pidFile, 'utf8'), first);
  });
  await again;
  assert.ok(!existsSync(`/proc/${Number(first)}/fd/0`));
});

test('one that ends instead is an error with the end of its log', async (t) => {
  const dir = await tempDir(t);
  const binary = join(dir, 'program');
  await writeFile(binary, '#!/bin/sh\necho no disk space\nexit 1\n', { mode: 0o755 });
  const containerd = new PrivateContainerd(
    { clock: new VirtualClock(), logger: silentLogger },
    { stateDir: join(dir, 'state'), runDir: dir, binary },
  );
  await assert.rejects(containerd.ensure(), {
    code: 'SWM_UNAVAILABLE',
    message: 'containerd exited during startup: no disk space',
  });
});

test('a long log keeps its newest lines', async (t) => {
  const dir = await tempDir(t);
  const containerd = new PrivateContainerd(
    { clock: new VirtualClock(), logger: silentLogger },
    { stateDir: dir, runDir: dir },
  );
  await writeFile(containerd.paths.logFile, `${'warning\n'.repeat(400_000)}last\n`);
  await containerd.trimLog();
  const log = await readFile(containerd.paths.logFile, 'utf8');
  assert.ok(log.length <= 2 ** 20 && log.startsWith('warning\n') && log.endsWith('last\n'));
});
