// Which ELF programs this kernel can execute: natively, or through a binfmt_misc handler such as QEMU.
import { existsSync } from 'node:fs';
import { mkdir, readdir, rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import { mount, supportsLinux32, unmount } from './libc.ts';
import { readOrEmpty } from './optional-files.ts';

/** As much of a file as the kernel reads to choose its format. */
export const HEADER_BYTES = 256;
const BINFMT_DIR = '/proc/sys/fs/binfmt_misc';
const ELF_MAGIC = '\x7fELF';
const ELF_MACHINE_AT = 18;
/** `e_machine` of each architecture, and of its 32-bit relative. */
const MACHINES: Readonly<Record<string, readonly [own: number, compat: number]>> = {
  x64: [62, 3],
  arm64: [183, 40],
};

/** Whether `header` is that of an ELF program for another CPU. */
export function isForeignElf(header: Buffer): boolean {
  const machines = MACHINES[process.arch];
  if (!machines || header.length < ELF_MACHINE_AT + 2) return false;
  if (header.toString('latin1', 0, ELF_MAGIC.length) !== ELF_MAGIC) return false;
  const machine = header.readUInt16LE(ELF_MACHINE_AT);
  // Recent arm64 servers have no 32-bit mode.
  return machine !== machines[0] && !(machine === machines[1] && supportsLinux32());
}

/** Whether a binfmt_misc entry, as the kernel prints it, is enabled and handles a file with `header`. */
export function handles(entry: string, header: Buffer): boolean {
  const field = (name: string) => new RegExp(`^${name} (\\w+)$`, 'm').exec(entry)?.[1] ?? '';
  const [magic, mask] = [Buffer.from(field('magic'), 'hex'), Buffer.from(field('mask'), 'hex')];
  if (!entry.startsWith('enabled') || magic.length === 0) return false;
  const offset = Number(field('offset'));
  return magic.every(
    (byte, at) => ((byte ^ (header[offset + at] ?? 0)) & (mask[at] ?? 0xff)) === 0,
  );
}

/** Handlers also work where binfmt_misc is not mounted. It is then mounted briefly on `scratchDir`. */
export async function binfmtEntries(scratchDir: string): Promise<string[]> {
  if (existsSync(join(BINFMT_DIR, 'status'))) return entriesIn(BINFMT_DIR);
  await mkdir(scratchDir, { recursive: true });
  try {
    mount('binfmt_misc', scratchDir, 'binfmt_misc', 0, '');
    return await entriesIn(scratchDir).finally(() => unmount(scratchDir));
  } catch {
    return []; // The kernel has no binfmt_misc.
  } finally {
    await rmdir(scratchDir);
  }
}

async function entriesIn(dir: string): Promise<string[]> {
  if (!(await readOrEmpty(join(dir, 'status'))).startsWith('enabled')) return [];
  const names = (await readdir(dir)).filter((name) => name !== 'status' && name !== 'register');
  return Promise.all(names.map((name) => readOrEmpty(join(dir, name))));
}
