import { once } from 'node:events';
import { join, posix } from 'node:path';
import { Readable } from 'node:stream';
import { UndoStack } from '../../../common/async/undo.ts';
import { invalid, SwarmError } from '../../../common/base/errors.ts';
import { newHexId } from '../../../common/base/ids.ts';
import type { Random } from '../../../common/base/random.ts';
import { errorCode } from '../../../common/base/system-errors.ts';
import type { Logger } from '../../../common/log/logger.ts';
import { resolveUser } from '../../runtime/oci/user.ts';
import { mountRootfs, openRootfs, readOnlyMounts, unmountRootfs } from '../../runtime/rootfs.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import { RemoteMounts } from '../../runtime/system/remote-mounts.ts';
import type { EventBus } from '../events.ts';
import type { SourceBind } from '../files/bind-sources.ts';
import type { FsHelper, RunOptions } from '../files/helper/fs-helper.ts';
import { type PathStat, readWhole } from '../files/read-archive.ts';
import { etcFiles } from '../network/etc-files.ts';
import { type ContainerRecord, volumesOf } from '../record/record.ts';
import type { ContainerEntry } from '../state/container.ts';
import { type ContainerRoot, runningRoot } from '../state/container-root.ts';
import type { WriteGate } from '../state/write-gate.ts';
import type { EngineApi } from '../types.ts';
import { withImagesMounted } from '../volume/image-mounts.ts';
import type { Volumes } from '../volume/volumes.ts';

export interface ArchivesComponents {
  readonly logger: Logger;
  readonly runtime: Runtime;
  readonly events: EventBus;
  readonly writeGate: WriteGate;
  readonly random: Random;
  readonly volumes: Volumes;
  readonly fsHelper: FsHelper;
}

/** A path in a container. Errors repeat `ref`, the name or ID that the client used. */
interface ContainerPath {
  readonly ref: string;
  readonly path: string;
}

/** Copies files into and out of containers, running or not. */
export class Archives {
  readonly #parts: ArchivesComponents;
  readonly #dir: string;

  constructor(components: ArchivesComponents, init: { dir: string }) {
    this.#parts = components;
    this.#dir = init.dir;
  }

  async stat(entry: ContainerEntry, at: ContainerPath, cancel?: AbortSignal): Promise<PathStat> {
    return this.#use(entry, at, cancel, (root, options) =>
      this.#parts.fsHelper.run('statPath', { root, path: at.path }, options),
    );
  }

  /** Fails before the first byte if the path does not exist. The caller must consume the result. */
  async read(
    entry: ContainerEntry,
    at: ContainerPath,
    cancel?: AbortSignal,
  ): Promise<AsyncIterable<Buffer>> {
    const tar = Readable.from(this.#read(entry, at.path, cancel), { objectMode: false });
    // The reader gets the error too; without a reader, the error only says that it has closed.
    tar.on('error', () => {});
    await once(tar, 'readable').catch((error) => {
      throw pathError(error, entry, at);
    });
    this.#parts.events.container('archive-path', entry.record);
    return tar;
  }

  async write(
    entry: ContainerEntry,
    at: ContainerPath,
    tar: AsyncIterable<Buffer>,
    { copyUidGid, noOverwriteDirNonDir, signal }: Parameters<EngineApi['archivePut']>[3],
  ): Promise<void> {
    const { fsHelper, writeGate } = this.#parts;
    // As in Docker, the archive's owners stay if the container has no user.
    const user = copyUidGid && entry.record.config.User;
    await this.#use(entry, at, signal, async (root, options) => {
      const owner = user
        ? resolveUser(user, [], await fsHelper.run('readAccounts', { root }, options))
        : undefined;
      const args = { root, path: at.path, noOverwriteDirNonDir, owner, isRunning: entry.active };
      const write = () => fsHelper.run('writeTree', args, { ...options, input: tar });
      await writeGate.run(entry.record.mounts, write, options.signal);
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

  async *#read(entry: ContainerEntry, path: string, cancel?: AbortSignal): AsyncGenerator<Buffer> {
    const { end, signal } = entry.fileAccesses.begin(cancel);
    let opened: ContainerRoot | undefined;
    try {
      opened = await this.#open(entry, signal);
      const { remote, root } = opened;
      yield* this.#parts.fsHelper.readTree({ root, path }, { remote, signal });
    } finally {
      end();
      await opened?.close();
    }
  }

  #use<T>(
    entry: ContainerEntry,
    at: ContainerPath,
    cancel: AbortSignal | undefined,
    action: (root: string, options: RunOptions) => Promise<T>,
  ): Promise<T> {
    return entry.fileAccesses.run(async (signal) => {
      const { close, remote, root } = await this.#open(entry, signal);
      try {
        return await action(root, { remote, signal });
      } catch (error) {
        throw pathError(error, entry, at);
      } finally {
        await close();
      }
    }, cancel);
  }

  /**
   * Opens a running container's mount namespace view, or mounts a stopped container's rootfs. The
   * latter holds the container's lock until closed: mounting the rootfs twice could corrupt it.
   */
  async #open(entry: ContainerEntry, signal: AbortSignal): Promise<ContainerRoot> {
    if (entry.active) return runningRoot(entry.record);
    const undo = new UndoStack(this.#parts);
    undo.push(await entry.lock.acquire(signal));
    try {
      if (!entry.active) return await this.#mount(entry.record, signal, undo);
    } catch (error) {
      await undo.unwind();
      throw error;
    }
    await undo.unwind();
    return runningRoot(entry.record);
  }

  async #mount(
    record: ContainerRecord,
    signal: AbortSignal,
    undo: UndoStack,
  ): Promise<ContainerRoot> {
    const { fsHelper, runtime, volumes } = this.#parts;
    const { hostConfig, id } = record;
    const names = volumesOf(record);
    await volumes.acquire(names, id, signal);
    undo.push(() => volumes.release(names, id));
    const root = join(this.#dir, id, 'mount');
    mountRootfs(await runtime.snapshots.mounts(id), root);
    undo.push(() => unmountRootfs(root));
    const etc = etcFiles(join(this.#dir, id));
    const binds: SourceBind[] = [
      ...etc.map(({ destination, source }) => ({
        source: { path: source },
        destination,
        readOnly: false,
        recursive: true,
      })),
      ...record.mounts
        .filter(({ type }) => type !== 'tmpfs')
        .map((point) => ({
          source: volumes.sourceOf(point),
          destination: point.destination,
          readOnly: !point.readWrite,
          recursive: !point.nonRecursive,
        })),
    ];
    const remotes = new RemoteMounts();
    const isRemote = binds.some(({ source }) => remotes.alongOrBelow(source.base ?? source.path));
    const remote = isRemote ? `container ${id}` : undefined;
    const placeholders = etc.map(({ destination }) => destination);
    const args = { root, binds, placeholders, readOnly: hostConfig.ReadonlyRootfs ?? false };
    await withImagesMounted(runtime, record.mounts, () =>
      fsHelper.run('bindSources', args, { remote, signal }),
    );
    return { root, remote, close: () => undo.unwind() };
  }
}

function readOnlyPart({ record }: ContainerEntry, path: string): string {
  const { hostConfig, mounts } = record;
  const isInVolume = mounts.some(
    ({ destination, readWrite }) =>
      !readWrite && !posix.relative(destination, posix.normalize(`/${path}`)).startsWith('..'),
  );
  return hostConfig.ReadonlyRootfs && !isInVolume ? 'container rootfs' : 'mounted volume';
}

function pathError(error: unknown, entry: ContainerEntry, { path, ref }: ContainerPath): unknown {
  const code = errorCode(error);
  if (['ENOENT', 'ENOTDIR', 'ELOOP'].includes(code)) {
    const reason = code === 'ENOTDIR' ? ': not a directory' : '';
    const message = `Could not find the file ${path} in container ${ref}${reason}`;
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
    return invalid(`${readOnlyPart(entry, path)} is marked read-only`);
  }
  return error;
}
