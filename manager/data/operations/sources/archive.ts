import { deadline } from '../../../../common/async/deadline.ts';
import { errorMessage } from '../../../../common/base/errors.ts';
import type { RestoredVolumeResponse } from '../../../../proto/gen/swarm/control.ts';
import type { VolumeOwner } from '../../../../proto/gen/swarm/objects.ts';
import { requireIdle } from '../../holds/checks.ts';
import type { Copy } from '../../holds/holds.ts';
import type { HoldVolumeComponents, LeasedHold } from '../../holds/leased-hold.ts';
import { leaseHold, waitComponents } from '../../holds/leased-hold.ts';
import type { Source, Step } from '../runner.ts';
import { runOperation } from '../runner.ts';

/** The node's side of one uploaded archive. */
export interface ArchiveUpload {
  unpack(): Promise<void>;
  /** Resolves with the volume that keeps the replaced files, if there were any. */
  install(signal: AbortSignal): Promise<string | undefined>;
  discard(): Promise<void>;
}

export interface ImportComponents extends HoldVolumeComponents {
  readonly upload: ArchiveUpload;
  /** Records the installed copy on the leader. */
  readonly claim: () => Promise<RestoredVolumeResponse>;
}

export interface ImportRequest extends Copy {
  /** Without it, the node refuses a volume that is in use. */
  readonly stops: boolean;
}

export interface ImportResult {
  readonly keptAs: string | undefined;
  readonly owners: readonly VolumeOwner[];
  readonly warnings: readonly string[];
}

/** Creates or replaces a volume from a tar archive, on the manager that receives it. */
export async function importArchive(
  components: ImportComponents,
  request: ImportRequest,
  signal: AbortSignal,
): Promise<ImportResult> {
  const source = new ArchiveSource(components, request, signal);
  await runOperation(waitComponents(components), source, signal);
  return source.result;
}

/**
 * An upload. What differs is that it cannot be replayed, so no other manager could continue: nothing
 * is stored, and its hold is a lease.
 */
class ArchiveSource implements Source {
  step: Step | undefined = 'check';
  result: ImportResult = { keptAs: undefined, owners: [], warnings: [] };
  readonly #components: ImportComponents;
  readonly #request: ImportRequest;
  readonly #signal: AbortSignal;
  #lease: LeasedHold | undefined;

  constructor(components: ImportComponents, request: ImportRequest, signal: AbortSignal) {
    this.#components = components;
    this.#request = request;
    this.#signal = signal;
  }

  async check(): Promise<void> {
    this.#requireIdle();
    this.step = 'stage';
  }

  stage(): Promise<void> {
    return this.#components.upload.unpack();
  }

  async hold(): Promise<void> {
    const { volume, nodeId, stops } = this.#request;
    this.#requireIdle();
    if (stops)
      this.#lease = await leaseHold(this.#components, { volume, nodeId, reason: 'an import' });
    this.step = 'stop';
  }

  stoppedCopies(): Copy[] {
    return this.#request.stops ? [this.#request] : [];
  }

  async seal(): Promise<void> {
    this.#lease?.signal.throwIfAborted();
    this.step = 'install';
  }

  async install(): Promise<void> {
    const { clock, upload } = this.#components;
    const limit = deadline(clock, Infinity, this.#signal, this.#lease?.signal);
    const keptAs = await upload.install(limit.signal).finally(() => limit.cancel());
    this.result = { ...this.result, keptAs };
  }

  /** The node reports the new stamp before it answers. */
  isInstalled(): boolean {
    return true;
  }

  async commit(): Promise<void> {
    const claimed = await this.#components.claim().then(
      ({ owners, elsewhere }) => ({
        owners,
        warnings: elsewhere.map(
          (other) => `${other} is a different copy, and the tasks that own it keep using it`,
        ),
      }),
      (error) => ({ warnings: [`the scheduler does not know this copy: ${errorMessage(error)}`] }),
    );
    this.result = { ...this.result, ...claimed };
    await this.#end();
  }

  async fail(error: unknown): Promise<void> {
    void this.#components.upload.discard().catch(() => undefined);
    await this.#end();
    throw error;
  }

  async #end(): Promise<void> {
    this.step = undefined;
    await this.#lease?.release();
  }

  /** A move would discard what is restored to its source after the final pass. */
  #requireIdle(): void {
    this.#components.manager.readLocal((tx) => requireIdle(tx, this.#request));
  }
}
