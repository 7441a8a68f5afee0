import { resolve } from 'node:path';
import { waitFor } from '../../../common/async/abort.ts';
import { Listeners } from '../../../common/async/listeners.ts';
import type { MountPoint, VolumeInfo } from '../types.ts';

export type GatedMount = Pick<MountPoint, 'name' | 'readWrite' | 'source' | 'type'>;

export interface WriteGateComponents {
  readonly optionsOf: (volume: string) => VolumeInfo['options'] | undefined;
  /** The mounts of each container. */
  readonly allMounts: () => (readonly GatedMount[])[];
}

/**
 * Keeps a snapshot's pause apart from the operations that would write its volumes, thaw its writers, or
 * fail on a frozen container. Operations have precedence, so they may nest, and wait only during a pause.
 */
export class WriteGate {
  readonly #parts: WriteGateComponents;
  readonly #operations = new Set<{ readonly mounts: readonly GatedMount[] }>();
  readonly #closed = new Set<{ readonly dirs: readonly string[] }>();
  readonly #changes = new Listeners<[]>();

  constructor(components: WriteGateComponents) {
    this.#parts = components;
  }

  /** Runs an operation on the container that has `mounts`. */
  async run<T>(
    mounts: readonly GatedMount[],
    action: () => Promise<T>,
    signal?: AbortSignal,
  ): Promise<T> {
    while (this.#isClosedFor(mounts)) await this.#change(signal);
    const operation = { mounts };
    this.#operations.add(operation);
    try {
      return await action();
    } finally {
      this.#operations.delete(operation);
      this.#changes.emit();
    }
  }

  /** Waits until the writers of `dirs` are in no operation or pause. Returns the function that reopens. */
  async close(dirs: readonly string[], signal: AbortSignal): Promise<() => void> {
    const busyMounts = () => [
      ...Array.from(this.#operations, ({ mounts }) => mounts),
      ...this.#parts.allMounts().filter((mounts) => this.#isClosedFor(mounts)),
    ];
    while (busyMounts().some((mounts) => this.canWrite(mounts, dirs))) await this.#change(signal);
    const closed = { dirs };
    this.#closed.add(closed);
    return () => {
      this.#closed.delete(closed);
      this.#changes.emit();
    };
  }

  /** Also true for a bind mount inside or above one of `dirs`. */
  canWrite(mounts: readonly GatedMount[], dirs: readonly string[]): boolean {
    return mounts.some(({ name, readWrite, source, type }) => {
      const path = (type === 'volume' && this.#parts.optionsOf(name)?.['device']) || source;
      if (!readWrite || !path.startsWith('/')) return false;
      return dirs.some((dir) => contains(dir, path) || contains(path, dir));
    });
  }

  #isClosedFor(mounts: readonly GatedMount[]): boolean {
    return [...this.#closed].some(({ dirs }) => this.canWrite(mounts, dirs));
  }

  #change(signal: AbortSignal | undefined): Promise<void> {
    return waitFor(signal, (changed) => this.#changes.add(changed));
  }
}

/** The engine populates and seeds a volume even if its container may only read it. */
export function asPopulated(mounts: readonly GatedMount[]): GatedMount[] {
  return mounts.map((mount) => (mount.type === 'volume' ? { ...mount, readWrite: true } : mount));
}

function contains(parent: string, path: string): boolean {
  return `${resolve(path)}/`.startsWith(resolve(parent).replace(/\/?$/, '/'));
}
