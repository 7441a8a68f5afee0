import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rmdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

export const FILE_SYSTEMS = ['ext4', 'tmpfs'] as const;
export type FileSystem = (typeof FILE_SYSTEMS)[number];

export const NEEDS_ROOT = process.getuid?.() === 0 ? false : 'mounting a file system requires root';

const INODES = 128;

/**
 * A small file system in a private mount namespace, which ends with this process at the latest.
 * ext4 has its defaults: a journal, delayed allocation, and 5% reserved for root.
 */
export class SmallDisk {
  readonly type: FileSystem;
  readonly #base: string;
  /** Keeps the namespace until its input is closed. */
  readonly #holder: ChildProcess;

  static async create(type: FileSystem, mib = 16): Promise<SmallDisk> {
    const base = await mkdtemp(join(tmpdir(), 'crash-disk-'));
    const holder = spawn('unshare', ['--mount', 'cat'], { stdio: ['pipe', 'pipe', 'inherit'] });
    holder.stdin.write('\n');
    await once(holder.stdout, 'data');
    const disk = new SmallDisk(type, base, holder);
    const mount =
      type === 'tmpfs'
        ? `mount -t tmpfs -o size=${mib}m,nr_inodes=${INODES} tmpfs disk`
        : `mkfs.ext4 -q -b 4096 -N ${INODES} image ${mib}M && mount -o loop image disk`;
    try {
      await disk.#run('mount -t tmpfs tmpfs .');
      await disk.#run(`mkdir disk && ${mount}`);
    } catch (error) {
      await disk.remove();
      throw error;
    }
    return disk;
  }

  private constructor(type: FileSystem, base: string, holder: ChildProcess) {
    this.type = type;
    this.#base = base;
    this.#holder = holder;
  }

  /** The mount point, for processes outside the namespace. */
  get root(): string {
    return `/proc/${this.#holder.pid}/root${this.#base}/disk`;
  }

  /** ext4 only: drops the page cache and the uncommitted journal, as a power failure does. */
  cutPower(): Promise<void> {
    return this.#run('xfs_io -x -c shutdown disk && umount disk && mount -o loop image disk');
  }

  /** ext4 only: makes everything durable. */
  sync(): Promise<void> {
    return this.#run('sync --file-system disk');
  }

  async remove(): Promise<void> {
    this.#holder.stdin?.end();
    await once(this.#holder, 'exit');
    await rmdir(this.#base);
  }

  async #run(script: string): Promise<void> {
    const enter = ['--mount', `--target=${this.#holder.pid}`];
    await promisify(execFile)('nsenter', [
      ...enter,
      'sh',
      '-c',
      `cd "$0" && ${script}`,
      this.#base,
    ]);
  }
}
