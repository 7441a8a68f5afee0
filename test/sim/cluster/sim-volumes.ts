import type { Container, EngineApi } from '../../../worker/engine/types.ts';
import { type FakeEngine, hasProcess } from '../../unit/worker/agent/fake-engine.ts';
import type { FakeVolumes } from '../../unit/worker/agent/fake-volumes.ts';

/** Each entry of a volume stands for one file of this size. */
export const FILE_BYTES = 4_096;

/** A container reads a volume, and writes to it if it may. */
export interface VolumeAccess {
  /** Its name, or the path of a bind source. */
  readonly volume: string;
  /** `<service>.<slot>.<task id>` */
  readonly taskName: string;
  /** What it appends. Unlike the name it is unique, since a recovered manager can start a task twice. */
  readonly entry: string;
  /** The entry, as it is stored. */
  readonly line: string;
  readonly env: readonly string[];
  /** The volume's contents before the access. */
  readonly found: readonly string[];
  readonly isWritable: boolean;
}

/** Makes a host's containers use their volumes. The data survives a power loss. */
export class SimVolumes {
  /** The volumes, under the product's stamp table. */
  readonly disk: FakeVolumes;
  /** By volume name, its data: each task that starts with a writable mount appends an entry. */
  readonly contents: Map<string, string[]>;
  /** Containers write once more at the end of their grace period. */
  writesOnStop = false;
  /** Lets a test make every write unique. */
  lineOf = (entry: string): string => entry;
  readonly #engine: FakeEngine;
  readonly #listeners: ((access: VolumeAccess) => void)[] = [];

  constructor(engine: FakeEngine) {
    this.#engine = engine;
    this.disk = engine.volumes;
    this.contents = engine.volumes.contents;
  }

  /** The engine, with containers that write to these volumes. */
  api(): EngineApi {
    const engine = this.#engine.api();
    return {
      ...engine,
      startContainer: async (id, signal) => {
        const hasStarted = await engine.startContainer(id, signal);
        if (hasStarted) this.#access(engine.get(id));
        return hasStarted;
      },
      stopContainer: async (id, options) => {
        if (this.writesOnStop && isRunning(engine.get(id))) this.#access(engine.get(id));
        return engine.stopContainer(id, options);
      },
    };
  }

  /** Whether a running or paused container has the volume. */
  isMounted(volume: string): boolean {
    return this.disk.users(volume).some((id) => hasProcess(this.#engine.containers.get(id)!.state));
  }

  /** Every running container accesses its volumes, as it did when it started. */
  accessAll(): void {
    for (const each of this.#engine.containers.values()) if (isRunning(each)) this.#access(each);
  }

  onAccess(listener: (access: VolumeAccess) => void): void {
    this.#listeners.push(listener);
  }

  #access({ id, mounts, config, name: taskName }: Container): void {
    const entry = `${taskName}@${Number(id)}`;
    for (const { name, source, readWrite: isWritable } of mounts) {
      const volume = name || source;
      const found = this.contents.get(volume) ?? [];
      const line = this.lineOf(entry);
      for (const listener of this.#listeners)
        listener({ volume, taskName, entry, line, env: config.Env ?? [], found, isWritable });
      if (isWritable) this.contents.set(volume, [...found, line]);
    }
  }
}

function isRunning(container: Container | undefined): boolean {
  return container?.state.status === 'running';
}
