import { readFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { truncatedList } from '../../common/base/text.ts';
import type { Container, EngineApi } from '../../worker/index.ts';

/** The kernel appends this to the root of a bind mount whose source was unlinked. */
const DELETED = '//deleted';
const SHOWN_NAMES = 10;

/**
 * Finds containers that mount an API socket of an earlier daemon run. A bind mount pins the inode, so
 * they cannot reach the socket that replaced it.
 */
export class StaleMounts {
  readonly #engine: Pick<EngineApi, 'list'>;
  /** Container ID to PID: a restart gives the container a new mount, and a new PID. */
  readonly #stale = new Map<string, number>();

  constructor(engine: Pick<EngineApi, 'list'>) {
    this.#engine = engine;
  }

  /** Call once the daemon listens on `socketPaths`. */
  async scan(socketPaths: readonly string[]): Promise<void> {
    const names = new Set(socketPaths.map((path) => basename(path)));
    for (const { id, mounts, state } of this.#engine.list()) {
      if (state.pid === 0 || !mounts.some(({ type }) => type === 'bind')) continue;
      // Not stat(2) on the mounts, which blocks on a dead NFS server.
      const table = await readFile(`/proc/${state.pid}/mountinfo`, 'utf8').catch(() => '');
      // A root is relative to its file system, so only the file name can be compared.
      const isStale = deletedRoots(table).some((root) => names.has(basename(root)));
      if (isStale) this.#stale.set(id, state.pid);
    }
  }

  warnings(): string[] {
    if (this.#stale.size === 0) return [];
    const stale = this.#engine.list().filter(({ id, state }) => this.#stale.get(id) === state.pid);
    return stale.length > 0 ? [warning(stale)] : [];
  }
}

function deletedRoots(mountinfo: string): string[] {
  const roots = mountinfo.split('\n').map((line) => line.split(' ')[3] ?? '');
  return roots.flatMap((root) => (root.endsWith(DELETED) ? [root.slice(0, -DELETED.length)] : []));
}

function warning(containers: readonly Container[]): string {
  const names = containers.map(({ name }) => name).sort();
  return (
    `these containers mount the API socket of an earlier daemon run and cannot reach the API: ${truncatedList(names, SHOWN_NAMES)}. ` +
    'Run "swarmctl restart CONTAINER", or "swarmctl service update --force SERVICE" for a task. ' +
    "To prevent this, start swarmd with swarmd.socket, or mount the socket's directory."
  );
}
