import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { systemClock } from '../../../../../../common/async/clock.ts';
import { nodeAccess } from '../../../../../../worker/engine/data/restic/access.ts';
import {
  type Activity,
  StallDetector,
} from '../../../../../../worker/engine/data/restic/activity.ts';
import { backendSettings } from '../../../../../../worker/engine/data/restic/backend.ts';
import { findRestic } from '../../../../../../worker/engine/data/restic/binary.ts';
import { ResticRunner } from '../../../../../../worker/engine/data/restic/runner.ts';
import { tempDir } from '../../../../../support/cleanup.ts';
import { AS_ROOT } from '../transfer/trees.ts';

const ACCESS = { address: '/backups', password: 'canary' };

async function scriptedRestic(t: TestContext, version: string, script = ''): Promise<string> {
  const dir = await tempDir(t);
  const text = `#!/bin/sh\n[ "$1" != version ] || exec /bin/echo restic ${version}\n${script}\n`;
  await writeFile(join(dir, 'restic'), text, { mode: 0o755 });
  return dir;
}

async function outputOf(t: TestContext, script: string): Promise<string[]> {
  const dir = await scriptedRestic(t, '0.18.1', script);
  const proxy = { httpProxy: '', httpsProxy: 'proxy:3128', noProxy: '' };
  const init = { dir, proxy, searchPath: `${dir}:/usr/bin:/bin` };
  const lines: string[] = [];
  const command = { args: ['list'], signal: t.signal, onLine: (line: string) => lines.push(line) };
  await new ResticRunner({ clock: systemClock }, init).run(ACCESS, command);
  return lines;
}

test('a missing or old restic is refused with the remedy', async (t) => {
  const hint = /put restic 0.17.1 or later in swarmd's PATH/;
  await assert.rejects(findRestic(''), { message: 'restic is not installed', hint });
  for (const old of ['0.9.6', '0.17.0', 'unknown'])
    await assert.rejects(findRestic(await scriptedRestic(t, old)), { hint });
  for (const good of ['0.17.1', '1.0.0-dev']) await findRestic(await scriptedRestic(t, good));
});

test('an access that would use ambient credentials or another backend is refused', () => {
  const refuses = (changes: object, expected: RegExp) =>
    assert.throws(() => backendSettings({ ...ACCESS, ...changes }, String), expected);
  refuses({ address: 's3:host/bucket' }, /requires an access key/);
  refuses({ address: 'sftp://me@host//dir', credentials: { sshKey: 'key' } }, /known_hosts/);
  for (const address of ['rclone:remote', 'relative', 'sftp://-host/dir', 'sftp://me@-host/dir'])
    refuses({ address }, /a backup target is s3:URL/);
  refuses({ password: 'a\0b' }, /cannot contain NUL/);
});

test("the nodes' password never changes", async () => {
  assert.equal(
    (await nodeAccess(ACCESS)).password,
    '9d7086eba98cd2899a08455fca72e7d5162bf903b247d713b29179ba3488ffe0',
  );
});

test('restic gets the proxy, a low priority and no inherited variable', AS_ROOT, async (t) => {
  const [nice, ...variables] = await outputOf(t, 'nice; env');
  assert.ok(Number(nice) >= 10);
  assert.ok(variables.includes('HTTPS_PROXY=proxy:3128'));
  const own = /^(PATH|PWD|TZ|TMPDIR|SHLVL|_|RESTIC_\w+|\w+_PROXY|NODE_V8_COVERAGE)=/;
  assert.deepEqual(
    variables.filter((variable) => !own.test(variable)),
    [],
  );
});

test('an error hides the password, and ignores requests that recovered', AS_ROOT, async (t) => {
  const script = `exec >&2
    echo 'Load(<index/1>) returned error, retrying after 1s: connection reset'
    echo 'Load(<index/1>) operation successful after 1 retries'
    echo "Fatal: got $RESTIC_PASSWORD"; exit 1`;
  await assert.rejects(outputOf(t, script), { message: '/backups: restic failed: got [redacted]' });
});

test('slow work is no stall, but timers and a ticking status are', () => {
  const longestIdle = (at: (sample: number) => Partial<Activity> & { status?: string }) => {
    const detector = new StallDetector();
    const idle = Array.from({ length: 60 }, (_, sample) => {
      const { ioBytes = 0, isRunnable = false, status = '' } = at(sample);
      detector.noteStatus(status);
      return detector.sample({ ioBytes, isRunnable });
    });
    return Math.max(...idle);
  };
  assert.ok(longestIdle((n) => ({ ioBytes: n * 2_000 })) < 10);
  assert.ok(longestIdle(() => ({ isRunnable: true })) < 10);
  assert.ok(longestIdle((n) => ({ status: `[0:01] ${n} files deleted` })) < 10);
  assert.equal(
    longestIdle((n) => ({ ioBytes: n * 100, isRunnable: n % 2 === 0 })),
    60,
  );
  assert.equal(
    longestIdle((n) => ({ status: `[0:${n}] {"seconds_elapsed":${n},"a":1}` })),
    60,
  );
});
