import { once } from 'node:events';
import { join, posix } from 'node:path';
import { Readable } from 'node:stream';
import { UndoStack } from '../../../common/async/undo.ts';
import { SwarmError } from '../../../common/errors.ts';
import { newHexId } from '../../../common/ids.ts';
import type { Logger } from '../../../common/logger.ts';
import type { Random } from '../../../common/random.ts';
import { errorCode } from '../../../common/system-errors.ts';
import { unlessMissing } from '../../runtime/held-file.ts';
import { RootedFs } from '../../runtime/rooted-fs.ts';
import {
  bindMount,
  makeReadOnly,
  mountRootfs,
  openRootfs,
  processRoot,
  readOnlyMounts,
  unmountRootfs,
} from '../../runtime/rootfs.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import type { ContainerEntry } from '../container/container.ts';
import { volumesOf } from '../container/record.ts';
import type { EventBus } from '../events.ts';
import { etcFiles } from '../network/etc-files.ts';
import type { MountPoint } from '../types.ts';
import type { Volumes } from '../volume/volumes.ts';
import { type PathStat, readTree, readWhole, statPath } from './read.ts';
import { writeTree } from './write.ts';

export interface ArchivesComponents {
  readonly logger: Logger;
  readonly runtime: Runtime;
  readonly events: EventBus;
  readonly random: Random;
  readonly volumes: Volumes;
}

/** Copies files into and out of containers, running or not. */
export class Archives {
  readonly #parts: ArchivesComponents;
  readonly #dir: string;

  constructor(components: ArchivesComponents, init: { dir: string }) {
    this.#parts = components;
    this.#dir = init.dir;
  }

  async stat(entry: ContainerEntry, path: string): Promise<PathStat> {
    return this.#use(entry, path, async (root) => statPath(root, path));
  }

  /** Fails before the first byte if `path` does not exist. The caller must consume the result. */
  async read(entry: ContainerEntry, path: string): Promise<AsyncIterable<Buffer>> {
    const tar = Readable.from(this.#read(entry, path), { objectMode: false });
    // The reader gets the error too; without a reader, the error only says that it has closed.
    tar.on('error', () => {});
    await once(tar, 'readable').catch((error) => {
      throw pathError(error, entry, path);
    });
    this.#parts.events.container('archive-path', entry.record);
    return tar;
  }

  async write(
    entry: ContainerEntry,
    path: string,
    tar: AsyncIterable<Buffer>,
    options: { noOverwriteDirNonDir: boolean },
  ): Promise<void> {
    await this.#use(entry, path, async (root) => {
      await writeTree(root, path, tar, options);
    });
    this.#parts.events.container('extract-to-dir', entry.record);
  }

  /** The container's filesystem without its mounts. */
  async *export(entry: ContainerEntry): AsyncGenerator<Buffer> {
    const { events, random, runtime } = this.#parts;
    const mounts = readOnlyMounts(await runtime.snapshots.mounts(entry.id));
    const target = join(this.#dir, entry.id, `export-${newHexId(random).slice(0, 8)}`);
    const root = openRootfs(mounts, target);
    try {
      yield* readWhole(root);
      events.container('export', entry.record);
    } finally {
      root.close();
    }
  }

  async *#read(entry: ContainerEntry, path: string): AsyncGenerator<Buffer> {
    const { root, close } = await this.#open(entry);
    try {
      yield* readTree(root, path);
    } finally {
      await close();
    }
  }

  async #use<T>(
    entry: ContainerEntry,
    path: string,
    action: (root: RootedFs) => Promise<T>,
  ): Promise<T> {
    const { root, close } = await this.#open(entry);
    try {
      return await action(root);
    } catch (error) {
      throw pathError(error, entry, path);
    } finally {
      await close();
    }
  }

  /** Opens a running container's mount namespace view, or mounts a stopped container's rootfs. */
  #open(entry: ContainerEntry): Promise<OpenRoot> {
    return entry.active ? this.#running(entry) : this.#mount(entry);
  }

  async #running({ id, record }: ContainerEntry): Promise<OpenRoot> {
    const root = await processRoot(record.state.pid, id);
    return { root, close: async () => root.close() };
  }

  /** Holds the container's lock until closed: mounting the rootfs twice could corrupt it. */
  #mount(entry: ContainerEntry): Promise<OpenRoot> {
    return new Promise((resolve, reject) => {
      const held = entry.lock.run(async () => {
        if (entry.active) return resolve(await this.#running(entry));
        await this.#whileMounted(entry, (root) => {
          return new Promise((release) => {
            const close = async () => {
              release();
              await held;
            };
            resolve({ root, close });
          });
        });
      });
      held.catch(reject);
    });
  }

  async #whileMounted(
    { id, record }: ContainerEntry,
    action: (root: RootedFs) => Promise<void>,
  ): Promise<void> {
    const { logger, runtime, volumes } = this.#parts;
    const undo = new UndoStack({ logger });
    try {
      const names = volumesOf(record);
      await volumes.acquire(names, id);
      undo.push(() => volumes.release(names, id));
      const target = join(this.#dir, id, 'mount');
      mountRootfs(await runtime.snapshots.mounts(id), target);
      undo.push(() => unmountRootfs(target));
      const root = RootedFs.at(target);
      undo.push(() => root.close());
      const etc = etcFiles(join(this.#dir, id)).map((file) => ({ ...file, readWrite: true }));
      const kept = record.mounts.filter(({ type }) => type !== 'tmpfs');
      for (const one of parentsFirst([...etc, ...kept])) this.#show(root, one);
      // These files have no content before the first start.
      for (const { destination } of etc) root.ensure(destination, 'file').close();
      if (record.hostConfig.ReadonlyRootfs) closeForWriting(root);
      await action(root);
    } finally {
      await undo.unwind();
    }
  }

  /** Exposes a host file or directory at the path where the running container would see it. */
  #show(root: RootedFs, { destination, readWrite, source }: Shown): void {
    const from = unlessMissing(() => this.#parts.volumes.hold(source));
    if (!from) return;
    try {
      const isDirectory = from.stats().isDirectory();
      const place = root.ensure(destination, isDirectory ? 'directory' : 'file');
      try {
        if (place.stats().isDirectory() !== isDirectory) return;
        bindMount(from.path, place.path, () => root.follow(destination), { readOnly: !readWrite });
      } finally {
        place.close();
      }
    } finally {
      from.close();
    }
  }
}

/** Makes the rootfs read-only, as in the running container. Its mounts may still be writable. */
function closeForWriting(root: RootedFs): void {
  const top = root.directory('/');
  try {
    makeReadOnly(top);
  } finally {
    top.close();
  }
}

interface OpenRoot {
  readonly root: RootedFs;
  close(): Promise<void>;
}

type Shown = Pick<MountPoint, 'destination' | 'readWrite' | 'source'>;

function parentsFirst(points: readonly Shown[]): Shown[] {
  return [...points].sort((a, b) => a.destination.length - b.destination.length);
}

function readOnlyPart({ record }: ContainerEntry, path: string): string {
  const { hostConfig, mounts } = record;
  const isInVolume = mounts.some(
    ({ destination, readWrite }) =>
      !readWrite && !posix.relative(destination, posix.normalize(`/${path}`)).startsWith('..'),
  );
  return hostConfig.ReadonlyRootfs && !isInVolume ? 'container rootfs' : 'mounted volume';
}

function pathError(error: unknown, entry: ContainerEntry, path: string): unknown {
  const code = errorCode(error);
  if (['ENOENT', 'ENOTDIR', 'ELOOP'].includes(code)) {
    const message = `Could not find the file ${path} in container ${entry.record.name}`;
    return new SwarmError('SWM_NOT_FOUND', message, { cause: error });
  }
  if (code === 'EEXIST') {
    const message = `${path} in container ${entry.record.name} changed during the operation`;
    return new SwarmError('SWM_CONFLICT', message, { cause: error });
  }
  if (code === 'EBUSY') {
    const message = `a file under ${path} in container ${entry.record.name} is a mount point`;
    return new SwarmError('SWM_CONFLICT', message, {
      hint: 'A mount point cannot be replaced. Write to it from inside the container, or change the mount source.',
      cause: error,
    });
  }
  if (code === 'EROFS') {
    return new SwarmError(
      'SWM_INVALID_ARGUMENT',
      `${readOnlyPart(entry, path)} is marked read-only`,
    );
  }
  return error;
}
