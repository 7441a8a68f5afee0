import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { checkCommand } from '../../../../../worker/engine/container/checks/command.ts';
import { RootedFs } from '../../../../../worker/runtime/system/rooted-fs.ts';

test('a command is refused only if neither the image nor a mount can have it', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'command-'));
  mkdirSync(join(dir, 'usr/bin'), { recursive: true });
  writeFileSync(join(dir, 'usr/bin/app'), '', { mode: 0o755 });
  writeFileSync(join(dir, 'usr/bin/text'), '', { mode: 0o644 });
  symlinkSync('usr/bin', join(dir, 'bin'));
  symlinkSync('/data/tool', join(dir, 'usr/bin/linked'));
  const root = RootedFs.at(dir);
  t.after(() => {
    root.close();
    rmSync(dir, { recursive: true });
  });
  const check =
    (command: string, ...mountTargets: string[]) =>
    () =>
      checkCommand(root, { command, cwd: '/usr', env: ['PATH=/sbin:/bin'], mountTargets });
  for (const command of ['app', '/bin/app', './bin/app', '/bin/../bin/app'])
    assert.doesNotThrow(check(command));
  assert.doesNotThrow(check('linked', '/data'));
  assert.doesNotThrow(check('/usr/bin/mounted', '/bin/mounted'));
  assert.doesNotThrow(check('mounted', '/sbin/'));
  assert.throws(check('typo', '/data'), /"typo": executable file not found/);
  assert.throws(check('/bin/linked'), /no such file/);
  assert.throws(check('/bin/text'), /permission denied/);
});
