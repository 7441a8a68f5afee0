import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { extname, join } from 'node:path';
import { it } from 'node:test';
import { kernelLacks } from '../../../../support/skips.ts';
import { skipReason } from '../harness.ts';

const CHILD = join(import.meta.dirname, `hung-mount-child${extname(import.meta.filename)}`);
const skip = skipReason || (!existsSync('/dev/fuse') && kernelLacks('FUSE'));

// In a mount namespace of its own, so that no other program on the machine hangs on the mount.
it('a hung mount delays only the containers that use it', { skip }, () => {
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  const loader = CHILD.endsWith('.ts') ? ['--import', 'tsx'] : [];
  const { status, stderr, stdout } = spawnSync(
    'unshare',
    ['--mount', process.execPath, ...loader, CHILD],
    { env, encoding: 'utf8', timeout: 240_000, killSignal: 'SIGKILL' },
  );
  assert.equal(status, 0, stdout + stderr);
});
