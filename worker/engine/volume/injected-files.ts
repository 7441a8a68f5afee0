import { chmod, chown, mkdir, readdir, rm, rmdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { MountFlag, mount, unmount } from '../../runtime/system/libc.ts';
import { isMounted } from '../../runtime/system/mount-table.ts';
import type { InjectedPath } from '../record/record.ts';
import type { InjectedFile } from '../types.ts';

/**
 * Writes secrets and configs for containers. Secrets live on one shared tmpfs, in a directory per
 * container; configs live on disk with the container's other files. Each file is bind-mounted
 * read-only.
 */
export class InjectedFiles {
  readonly #secretsDir: string;
  readonly #containersDir: string;

  constructor(init: { secretsDir: string; containersDir: string }) {
    this.#secretsDir = init.secretsDir;
    this.#containersDir = init.containersDir;
  }

  async write(containerId: string, files: readonly InjectedFile[]): Promise<InjectedPath[]> {
    if (files.some(({ secret }) => secret)) await this.#mountSecrets();
    return Promise.all(
      files.map(async (file, index) => {
        const base = file.secret ? this.#secretsDir : join(this.#containersDir, containerId);
        const dir = file.secret ? join(base, containerId) : join(base, 'configs');
        await mkdir(dir, { recursive: true, mode: 0o700 });
        const source = join(dir, String(index));
        // The mode is set separately, because the umask applies at creation.
        await writeFile(source, file.data, { mode: 0o600 });
        await setOwner(source, file);
        return { source, target: file.path };
      }),
    );
  }

  async remove(containerId: string): Promise<void> {
    await rm(join(this.#secretsDir, containerId), { recursive: true, force: true });
  }

  /** Unmounts the tmpfs once no container has secrets. */
  async release(): Promise<void> {
    if (!isMounted(this.#secretsDir)) return;
    if ((await readdir(this.#secretsDir)).length > 0) return;
    unmount(this.#secretsDir);
    await rmdir(this.#secretsDir).catch(() => {});
  }

  async #mountSecrets(): Promise<void> {
    await mkdir(this.#secretsDir, { recursive: true, mode: 0o700 });
    // No await between the check and the mount, so it is mounted only once.
    if (isMounted(this.#secretsDir)) return;
    const flags = MountFlag.noSuid | MountFlag.noDev | MountFlag.noExec;
    mount('tmpfs', this.#secretsDir, 'tmpfs', flags, 'mode=0700');
  }
}

async function setOwner(path: string, file: InjectedFile): Promise<void> {
  await chown(path, file.uid, file.gid);
  await chmod(path, file.mode);
}
