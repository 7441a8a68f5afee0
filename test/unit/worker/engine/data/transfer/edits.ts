import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { errorCode } from '../../../../../../common/base/system-errors.ts';
import { punchHole, setXattr } from '../../../../../../worker/runtime/system/file-syscalls.ts';
import { mkfifo } from '../../../../../../worker/runtime/system/libc.ts';
import fc from '../../../../../support/fast-check.ts';
import { ACL, MIB, writeAt } from './trees.ts';

const EDITS = {
  write: (path, _, n) => writeAt(path, n * 300_000, Buffer.alloc(5_000, n + 1)),
  truncate: (path, _, n) => fs.truncateSync(path, n * 300_000),
  punch(path, _, n) {
    const fd = fs.openSync(path, 'r+');
    punchHole(fd, n * 100_000, MIB);
    fs.closeSync(fd);
  },
  mkdir: (path) => fs.mkdirSync(path, { recursive: true }),
  remove: (path) => fs.rmSync(path, { recursive: true }),
  rename: (path, other) => fs.renameSync(other, path),
  link: (path, other) => fs.linkSync(other, path),
  symlink: (path, _, n) => fs.symlinkSync(`missing/${n}`, path),
  fifo: (path) => mkfifo(path, 0o600),
  chmod: (path, _, n) => fs.chmodSync(path, 0o2700 + n),
  chown: (path, _, n) => fs.lchownSync(path, n, n),
  xattr: (path, _, n) => setXattr(path, `user.${n % 2}`, `${n}`),
  acl: (path) => setXattr(path, 'system.posix_acl_default', ACL),
} satisfies Record<string, (path: string, other: string, n: number) => unknown>;

type Edit = readonly [keyof typeof EDITS, path: string, other: string, n: number];

const path = fc.constantFrom('a', 'b', 'c', 'd', 'd/a', 'd/b');
const kind = fc.constantFrom(
  'write',
  'write',
  'link',
  ...(Object.keys(EDITS) as (keyof typeof EDITS)[]),
);

export const someEdits = fc.array(fc.tuple(kind, path, path, fc.nat(8)), {
  minLength: 3,
  maxLength: 12,
});

export function applyEdits(dir: string, edits: readonly Edit[]): void {
  for (const [name, one, other, n] of edits) {
    try {
      const file = join(dir, one);
      // Opening a FIFO would block.
      const isFifo = fs.lstatSync(file, { throwIfNoEntry: false })?.isFIFO();
      if (isFifo && ['write', 'truncate', 'punch'].includes(name)) continue;
      EDITS[name](file, join(dir, other), n);
    } catch (error) {
      // Many random edits do not apply to the tree.
      assert.match(errorCode(error), /^E/);
    }
  }
}
