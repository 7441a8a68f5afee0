import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { removePath } from './remove-path.ts';

/** The secrets of the running build, as files for buildah. */
export class SecretFiles {
  readonly #dir: string;
  readonly #containers: string;

  constructor({ runDir, storage }: { runDir: string; storage: string }) {
    this.#dir = join(runDir, 'secrets');
    this.#containers = join(storage, 'overlay-containers');
  }

  /** `secrets` are base64. Resolves with their paths. */
  async write(secrets: Readonly<Record<string, string>>): Promise<Record<string, string>> {
    for (const [id, data] of Object.entries(secrets)) {
      await mkdir(this.#dir, { recursive: true, mode: 0o700 });
      await writeFile(join(this.#dir, id), data, { encoding: 'base64', mode: 0o400 });
    }
    return Object.fromEntries(Object.keys(secrets).map((id) => [id, join(this.#dir, id)]));
  }

  /** Includes the copy that buildah makes for each step, which stays if buildah is killed. */
  async remove(): Promise<void> {
    await removePath(this.#dir);
    for (const one of await readdir(this.#containers, { withFileTypes: true }).catch(() => [])) {
      if (one.isDirectory()) await removePath(join(this.#containers, one.name, 'userdata/secrets'));
    }
  }
}
