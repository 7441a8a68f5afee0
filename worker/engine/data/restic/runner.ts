import { createHash, randomUUID } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { closeSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rename, rm, stat, statfs, symlink } from 'node:fs/promises';
import { hostname } from 'node:os';
import { dirname, join } from 'node:path';
import type { Clock } from '../../../../common/async/clock.ts';
import { deadline } from '../../../../common/async/deadline.ts';
import { Mutex, Semaphore } from '../../../../common/async/semaphore.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import { errorCode } from '../../../../common/base/system-errors.ts';
import { RESTIC_LIMITS } from '../../../../common/limits/restic.ts';
import type { ProxySettings } from '../../../../common/net/proxy.ts';
import { memoryFile } from '../../../runtime/system/libc.ts';
import type { RepositoryAccess } from './access.ts';
import { backendSettings, type FileOf } from './backend.ts';
import { findRestic } from './binary.ts';
import { ResticError } from './failure.ts';
import { type ProcessIo, ResticProcess } from './process.ts';

const LOW_SPACE_BYTES = 512 * 1024 * 1024;
const MIN_PACK_MIB = '4';

export interface RunnerInit {
  /** For caches and temporary files. Its parent outlives a reboot. */
  readonly dir: string;
  readonly proxy?: ProxySettings | undefined;
  readonly searchPath?: string;
}

export interface Command extends ProcessIo {
  readonly args: readonly string[];
  readonly signal: AbortSignal;
  readonly cwd?: string;
  /** Names `cwd` in the paths that restic records, by which users group snapshots. */
  readonly alias?: string;
  /** Gets the long timeouts, and a scratch directory. */
  readonly isTransfer?: boolean;
  /** By option: the secret content of the file that it names. */
  readonly files?: Readonly<Record<string, string>>;
}

/** This daemon's processes at one address. */
interface Usage {
  /** Held by `unlock`, so that no process takes a lock meanwhile. */
  readonly gate: Mutex;
  readonly queries: Semaphore;
  lockHolders: number;
}

/** Starts the restic processes of a daemon. See docs/internals/backups.md#restic. */
export class ResticRunner {
  readonly #clock: Clock;
  readonly #init: RunnerInit;
  readonly #searchPath: string;
  readonly #usage = new Map<string, Usage>();
  readonly #running = new Set<Promise<unknown>>();
  readonly #stopped = new AbortController();
  #binary: string | undefined;

  constructor({ clock }: { readonly clock: Clock }, init: RunnerInit) {
    this.#clock = clock;
    this.#init = init;
    this.#searchPath = init.searchPath ?? process.env['PATH'] ?? '';
    setMaxListeners(0, this.#stopped.signal);
  }

  /** Lets the processes remove their locks. */
  async stop(): Promise<void> {
    this.#stopped.abort(new SwarmError('SWM_UNAVAILABLE', 'the daemon is stopping'));
    await Promise.allSettled(this.#running);
  }

  /** Resolves with whether there was a cache that no process was using. */
  async evictCache(): Promise<boolean> {
    if (this.#running.size > 0) return false;
    // Renamed first, so that a process that starts now gets a new one.
    const evicted = join(this.#init.dir, `evicted-${randomUUID()}`);
    const existed = await rename(join(this.#init.dir, 'cache'), evicted).then(
      () => true,
      () => false,
    );
    await rm(evicted, { recursive: true, force: true });
    return existed;
  }

  /** Resolves with restic's warnings. */
  async run(access: RepositoryAccess, command: Command): Promise<string[]> {
    const usage = this.#usageOf(access);
    const owner = await this.#lockOwner(access);
    if (command.args.includes('--no-lock')) {
      const release = command.isTransfer ? undefined : await usage.queries.acquire(command.signal);
      return this.#spawn(access, command, owner).finally(release);
    }
    const release = await usage.gate.acquire(command.signal);
    usage.lockHolders++;
    release();
    return this.#spawn(access, command, owner).finally(() => usage.lockHolders--);
  }

  /** Removes expired locks, and all of this node's unless one of its processes may hold one. */
  async unlock(access: RepositoryAccess, signal: AbortSignal): Promise<void> {
    const usage = this.#usageOf(access);
    const owner = await this.#lockOwner(access);
    const release = await usage.gate.acquire(signal);
    const name = usage.lockHolders === 0 ? owner : `${owner}-busy`;
    await this.#spawn(access, { args: ['unlock'], signal }, name).finally(release);
  }

  #usageOf({ address }: RepositoryAccess): Usage {
    const usage = this.#usage.get(address) ?? {
      gate: new Mutex(),
      queries: new Semaphore(RESTIC_LIMITS.queries.max),
      lockHolders: 0,
    };
    this.#usage.set(address, usage);
    return usage;
  }

  /** The same after a reboot, but different for machines with the same hostname. */
  async #lockOwner({ address }: RepositoryAccess): Promise<string> {
    const ids = ['/etc/machine-id', '/sys/class/dmi/id/product_uuid'];
    const machine = await Promise.all(ids.map((path) => readFile(path, 'utf8').catch(() => '')));
    const { birthtimeMs, ino } = await stat(dirname(this.#init.dir));
    const identity = [hostname(), ...machine, birthtimeMs, ino, address].join();
    const digest = createHash('sha256').update(identity).digest('hex');
    return `${hostname().slice(0, 40)}-${digest.slice(0, 12)}`;
  }

  async #spawn(access: RepositoryAccess, command: Command, owner: string): Promise<string[]> {
    const descriptors: number[] = [];
    // By this process's descriptor, because ssh closes those that it inherits.
    const fileOf: FileOf = (content) => {
      descriptors.push(memoryFile(content));
      return `/proc/${process.pid}/fd/${descriptors.at(-1)}`;
    };
    const { alias, args, cwd = '/', files = {}, isTransfer } = command;
    const scratch = isTransfer ? await this.#createScratch(access) : undefined;
    const limit = deadline(this.#clock, Infinity, command.signal, this.#stopped.signal);
    try {
      const backend = backendSettings(access, fileOf);
      this.#binary ??= await findRestic(this.#searchPath);
      const PWD = alias && (await this.#link(alias, cwd));
      const RESTIC_PACK_SIZE = scratch && (await packSizeFor(scratch));
      limit.signal.throwIfAborted();
      const options = Object.entries(files).map(([name, content]) => `${name}=${fileOf(content)}`);
      const result = new ResticProcess(this.#clock, {
        ...command,
        access,
        argv: [this.#binary, ...backend.args, ...args, ...options],
        env: {
          ...this.#environment(scratch ?? join(this.#init.dir, 'cache')),
          ...backend.env,
          PWD,
          RESTIC_PACK_SIZE,
        },
        cwd,
        sshLog: backend.sshLog,
        hostname: owner,
        // `unlock` probes a lock's PID with SIGHUP, which would kill a process that has reused it.
        isIsolated: args[0] === 'unlock',
        stallSeconds: RESTIC_LIMITS[isTransfer ? 'transferStall' : 'queryStall'].max,
        attempts: RESTIC_LIMITS[isTransfer ? 'transferAttempts' : 'queryAttempts'].max,
      }).wait(limit.signal);
      this.#running.add(result);
      return await result.finally(() => this.#running.delete(result));
    } finally {
      limit.cancel();
      for (const descriptor of descriptors) closeSync(descriptor);
      if (scratch) await rm(scratch, { recursive: true, force: true });
    }
  }

  /** Go reports $PWD as the working directory if it leads there, so a lost race is harmless. */
  async #link(alias: string, dir: string): Promise<string> {
    const link = join(this.#init.dir, 'volumes', alias);
    await mkdir(dirname(link), { recursive: true });
    await rm(link, { force: true });
    await symlink(dir, link).catch(() => {});
    return link;
  }

  async #createScratch(access: RepositoryAccess): Promise<string> {
    try {
      await mkdir(this.#init.dir, { recursive: true, mode: 0o700 });
      return await mkdtemp(join(this.#init.dir, 'scratch-'));
    } catch (error) {
      throw errorCode(error) === 'ENOSPC' ? new ResticError('diskFull', access) : error;
    }
  }

  #environment(dir: string): NodeJS.ProcessEnv {
    const { proxy } = this.#init;
    return {
      PATH: this.#searchPath,
      TZ: 'UTC',
      TMPDIR: dir,
      RESTIC_CACHE_DIR: dir,
      RESTIC_PROGRESS_FPS: '1',
      HTTP_PROXY: proxy?.httpProxy,
      HTTPS_PROXY: proxy?.httpsProxy,
      NO_PROXY: proxy?.noProxy,
    };
  }
}

/** restic keeps a temporary pack for each connection: about 100 MiB in all, at its default size. */
async function packSizeFor(scratch: string): Promise<string | undefined> {
  const { bavail, bsize } = await statfs(scratch);
  return bavail * bsize < LOW_SPACE_BYTES ? MIN_PACK_MIB : undefined;
}
