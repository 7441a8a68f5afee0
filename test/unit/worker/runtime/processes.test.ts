import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { runningPid } from '../../../../worker/runtime/system/processes.ts';
import { onEnd, tempDir } from '../../../support/cleanup.ts';
import { eventually } from '../../../support/eventually.ts';

test('a process is found while it is in execve', async (t) => {
  const pidFile = join(await tempDir(t), 'pid');
  const script = 'exec sh -c "$0" "$0" marker';
  const child = spawn('sh', ['-c', script, script, 'marker'], { stdio: 'ignore' });
  onEnd(t, () => void child.kill('SIGKILL'));
  await writeFile(pidFile, `${child.pid}\n`);
  for (let i = 0; i < 200; i++) assert.equal(await runningPid(pidFile, 'marker'), child.pid);
  assert.equal(await runningPid(pidFile, 'another program'), undefined);
});

test('a zombie is not running', async (t) => {
  const pidFile = join(await tempDir(t), 'pid');
  const parent = spawn('sh', ['-c', 'sh -c : marker & echo $!; exec cat']);
  onEnd(t, () => void parent.kill('SIGKILL'));
  await writeFile(pidFile, (await once(parent.stdout, 'data'))[0]);
  await eventually(async () => assert.equal(await runningPid(pidFile, 'marker'), undefined));
});
