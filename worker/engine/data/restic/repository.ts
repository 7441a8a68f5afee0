import { lstat, opendir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { onAbort } from '../../../../common/async/abort.ts';
import { isSwarmError, SwarmError } from '../../../../common/base/errors.ts';
import type { Expiry, ExpiryResult } from '../../../../common/data/backups/jobs.ts';
import type { BackupTags, StoredBackup } from '../../../../common/data/backups/stored-backup.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';
import { RESTIC_LIMITS } from '../../../../common/limits/restic.ts';
import type { RepositoryAccess } from './access.ts';
import {
  type CatalogEntry,
  entryOf,
  newAttempt,
  type ResticSnapshot,
  storedBackup,
  usableGroups,
} from './catalog.ts';
import {
  type BackupSummary,
  backupArguments,
  checkedId,
  type TransferOptions,
  transfer,
} from './commands.ts';
import { errorOf, isFailure, omissionIn, ResticError } from './failure.ts';
import { INPUT_COMMAND } from './process.ts';
import { reviewBackups } from './retention.ts';
import type { Command, ResticRunner } from './runner.ts';

export interface BackupSource {
  /** Nothing may change it meanwhile. */
  readonly dir: string;
  /** The entries of `dir` to store, at the root of the backup. Default: all. */
  readonly names?: readonly string[];
  readonly tags: BackupTags;
  readonly takenAtMs: number;
  /** The same for the volumes of a group. */
  readonly attempt?: string;
  readonly diskBytes?: number;
}

interface CatalogOptions {
  readonly ids?: readonly string[];
  /** Fails for a damaged snapshot instead of omitting it. */
  readonly isStrict?: boolean;
}

const WAIT_FOR_LOCK = `--retry-lock=${RESTIC_LIMITS.lockWait.max}s`;

/** One restic repository. It needs no swarm, and nothing here initializes it. */
export class Repository {
  readonly #runner: ResticRunner;
  readonly #access: RepositoryAccess;

  constructor(runner: ResticRunner, access: RepositoryAccess) {
    this.#runner = runner;
    this.#access = access;
  }

  /** Runs any command, and again after removing stale locks. Resolves with its warnings. */
  async run(command: Command, { waitsForLock = false } = {}): Promise<string[]> {
    try {
      return await this.#runOnce(command);
    } catch (error) {
      if (!isFailure(error, 'locked')) throw error;
    }
    await this.unlock(command.signal);
    const args = waitsForLock ? [...command.args, WAIT_FOR_LOCK] : command.args;
    return this.#runOnce({ ...command, args });
  }

  /** Removes stale locks. */
  unlock(signal: AbortSignal): Promise<void> {
    return this.#runner.unlock(this.#access, signal);
  }

  async id(signal: AbortSignal): Promise<string> {
    return (await this.#query<{ id: string }>(['cat', 'config', '--no-cache'], signal)).id;
  }

  /** Newest first. */
  async list(signal: AbortSignal): Promise<StoredBackup[]> {
    return usableGroups(await this.catalog(signal))
      .flat()
      .map(storedBackup);
  }

  /** Unlike `list`, includes what failed runs have left. */
  async catalog(
    signal: AbortSignal,
    { ids = [], isStrict }: CatalogOptions = {},
  ): Promise<CatalogEntry[]> {
    const args = ['snapshots', '--cleanup-cache', ...ids.map(checkedId)];
    const query = (...more: string[]) =>
      this.#query<ResticSnapshot[]>([...args, ...more], signal, isStrict);
    const snapshots = await query().catch((error: unknown) => {
      if (!isFailure(error, 'diskFull')) throw error;
      return query('--no-cache');
    });
    return snapshots.flatMap((snapshot) => entryOf(snapshot) ?? []);
  }

  async backUp(source: BackupSource, options: TransferOptions): Promise<StoredBackup> {
    const { attempt = newAttempt(), dir, diskBytes = 0, tags, takenAtMs } = source;
    const names = source.names ?? (await readdir(dir));
    let entries = 0;
    for (const name of names) entries += await countEntries(join(dir, name), options.signal);
    const args = backupArguments({ ...tags, attempt, diskBytes, entries }, takenAtMs);
    args.push(...names.map((name) => `./${name}`));
    let summary: BackupSummary | undefined;
    const command = transfer(args, options, (reported) => {
      summary = reported;
    });
    try {
      await this.run({ ...command, cwd: dir, alias: tags.volume }, { waitsForLock: true });
      if (!summary || summary.files_new + summary.dirs_new < entries)
        throw new ResticError('incomplete', this.#access);
      return { ...tags, id: summary.snapshot_id, takenAtMs, bytes: summary.total_bytes_processed };
    } catch (error) {
      // If this fails too, the `entries` tag keeps the snapshot out of `list`.
      if (summary && isFailure(error, 'incomplete'))
        await this.run(transfer(['forget', summary.snapshot_id], options)).catch(() => {});
      throw error;
    }
  }

  /** Stores one file, and resolves with the backup's ID. If `input` throws, nothing is stored. */
  async backUpStream(
    input: AsyncIterable<Buffer>,
    fileName: string,
    tags: BackupTags,
    options: TransferOptions,
  ): Promise<string> {
    const args = backupArguments({ ...tags, attempt: newAttempt(), diskBytes: 0, entries: 1 });
    args.push(WAIT_FOR_LOCK, `--stdin-filename=${fileName}`, '--stdin-from-command');
    let id = '';
    const command = transfer([...args, '--', ...INPUT_COMMAND], options, (summary) => {
      id = summary.snapshot_id;
    });
    // In advance, because the input cannot be read twice.
    await this.unlock(options.signal);
    await this.#runOnce({ ...command, input });
    return id;
  }

  /** The content of one file of a backup. The reader may stop early. */
  async *dump(id: string, fileName: string, signal: AbortSignal): AsyncGenerator<Buffer> {
    const args = ['dump', '--no-lock', checkedId(id), join('/', fileName)];
    const output = new PassThrough();
    const write = (chunk: Buffer) => new Promise((resolve) => output.write(chunk, resolve));
    const stop = new AbortController();
    const forget = onAbort(signal, () => stop.abort(signal.reason));
    const ended = this.run({ args, write, isTransfer: true, signal: stop.signal }).then(
      () => output.end(),
      (error: Error) => output.destroy(error),
    );
    try {
      yield* output;
    } finally {
      forget();
      stop.abort();
      await ended;
    }
  }

  /** Writes a backup to `dir`, and verifies the files. `include` selects paths, such as `/state`. */
  async restore(
    id: string,
    dir: string,
    options: TransferOptions & { readonly include?: readonly string[] },
  ): Promise<void> {
    const args = ['restore', checkedId(id), '--json', '--sparse', '--verify', `--target=${dir}`];
    args.push(...(options.include ?? []).map((path) => `--include=${path}`));
    try {
      await this.#runOnce({ ...transfer(args, options), isLockOptional: true });
    } catch (error) {
      // A locked, full or read-only target is still readable. At worst, a prune fails the restore.
      if (!cannotLock(error)) throw error;
      await this.run(transfer([...args, '--no-lock'], options));
    }
  }

  /** Removes backups, and frees their space. */
  async expire(expiry: Expiry, nowMs: number, options: TransferOptions): Promise<ExpiryResult> {
    const catalog = await this.catalog(options.signal, { isStrict: true });
    const { expired: due, kept } = reviewBackups(catalog, expiry, nowMs);
    const expired = due.slice(0, RESTIC_LIMITS.expired.max).map(storedBackup);
    const ids = expired.map(({ id }) => id);
    if (ids.length === 0) return { expired, kept };
    // A backup reuses whatever the index lists, so the newer ones are whole only if no pack is lost.
    if (ids.some((id) => !expiry.named?.includes(id)))
      await this.run(transfer(['prune', '--dry-run'], options));
    // Not `forget --prune`, which also deletes the data of a snapshot that it failed to remove.
    const warnings = await this.run(transfer(['forget', ...ids], options));
    if (warnings.some((warning) => warning.startsWith('unable to remove')))
      throw errorOf(this.#access, warnings);
    await this.run(transfer(['prune'], options)).catch((error: unknown) => {
      if (!isSwarmError(error) || options.signal.aborted) throw error;
      // Removing damaged backups is a step of a repair.
      if (expiry.named && isFailure(error, 'damaged')) return;
      const { code, hint, message } = error;
      throw new SwarmError(code, `they are removed, but their space is not freed: ${message}`, {
        hint,
      });
    });
    return { expired, kept };
  }

  async verify(readsData: boolean, options: TransferOptions): Promise<void> {
    const args = ['check', ...(readsData ? ['--read-data'] : [])];
    try {
      await this.run(transfer(args, options));
    } catch (error) {
      // Only a prune, whose lock is exclusive, can make an intact repository look damaged.
      if (!cannotLock(error) || error.message.includes('locked exclusively')) throw error;
      await this.run(transfer([...args, '--no-lock'], options));
    }
  }

  async #runOnce(command: Command): Promise<string[]> {
    try {
      return await this.#runner.run(this.#access, command);
    } catch (error) {
      // No other node can tell that the lock of a killed process is stale.
      if (isFailure(error, 'killed')) await this.unlock(command.signal).catch(() => {});
      throw error;
    }
  }

  async #query<T>(args: readonly string[], signal: AbortSignal, isStrict = false): Promise<T> {
    let text = '';
    const onLine = (line: string) => {
      text += line;
      checkLimit(RESTIC_LIMITS.output, "restic's output", text.length);
    };
    const warnings = await this.run({ args: [...args, '--json', '--no-lock'], signal, onLine });
    const omission = omissionIn(this.#access, warnings, isStrict);
    if (omission) throw omission;
    return JSON.parse(text);
  }
}

function cannotLock(error: unknown): error is ResticError {
  if (!(error instanceof ResticError)) return false;
  return error.failure === 'locked' || /Save\(<lock\/|unable to create lock/.test(error.wording);
}

/** The regular files and directories at and below `path`, as restic's summary counts them. */
async function countEntries(path: string, signal: AbortSignal): Promise<number> {
  const stats = await lstat(path);
  if (!stats.isDirectory()) return Number(stats.isFile());
  // latin1 keeps names that are not UTF-8.
  const pending = [Buffer.from(path).toString('latin1')];
  const options = { encoding: 'latin1', bufferSize: 512 } as const;
  let count = 0;
  for (let dir = pending.pop(); dir !== undefined; dir = pending.pop()) {
    signal.throwIfAborted();
    count++;
    for await (const entry of await opendir(Buffer.from(dir, 'latin1'), options)) {
      if (entry.isDirectory()) pending.push(`${dir}/${entry.name}`);
      else if (entry.isFile()) count++;
    }
  }
  return count;
}
