import type {
  Container,
  ContainerCreateBody,
  EngineApi,
  VolumeInfo,
} from '../../../worker/engine/types.ts';
import type { FakeEngine } from '../../worker/agent/fake-engine.ts';

/** A container that starts with a volume. */
export interface VolumeStart {
  readonly volume: string;
  /** `<service>.<slot>.<task id>` */
  readonly taskName: string;
  /** The volume's contents before the start. */
  readonly found: readonly string[];
}

/** The named volumes on a host's disk. They survive a power loss. */
export class SimVolumes {
  /** By volume name, its data: each task that starts with a writable mount appends its name. */
  readonly contents: Map<string, string[]>;
  readonly #engine: FakeEngine;
  readonly #listeners: ((start: VolumeStart) => void)[] = [];

  constructor(engine: FakeEngine) {
    this.#engine = engine;
    this.contents = engine.volumes.contents;
  }

  /** The engine, with containers that create and write to these volumes. */
  api(): EngineApi {
    const engine = this.#engine.api();
    return {
      ...engine,
      create: (body, options) => {
        this.#createFor(body);
        return engine.create(body, options);
      },
      startContainer: async (id, signal) => {
        if (!this.#engine.startError) this.#writeFrom(engine.get(id));
        return engine.startContainer(id, signal);
      },
    };
  }

  list(): VolumeInfo[] {
    const common = { driver: 'local', mountpoint: '', createdAt: 0, labels: {}, options: {} };
    return Array.from(this.contents.keys(), (name) => ({ ...common, name }));
  }

  /** The containers that mount a volume, running or not. */
  users(volume: string): Container[] {
    return [...this.#engine.containers.values()].filter(({ hostConfig }) =>
      mountsOf(hostConfig).some(({ name }) => name === volume),
    );
  }

  /** `volume rm`. False if the volume is missing or in use. */
  remove(volume: string): boolean {
    if (this.users(volume).length > 0 || !this.contents.delete(volume)) return false;
    void this.#engine.volumes.remove(volume, true);
    return true;
  }

  onStart(listener: (start: VolumeStart) => void): void {
    this.#listeners.push(listener);
  }

  #createFor({ HostConfig }: ContainerCreateBody): void {
    for (const { name } of mountsOf(HostConfig)) {
      if (!this.contents.has(name)) this.contents.set(name, []);
    }
  }

  #writeFrom({ hostConfig, name: taskName, state }: Container): void {
    if (state.status === 'running') return;
    for (const { name: volume, isWritable } of mountsOf(hostConfig)) {
      const found = this.contents.get(volume) ?? [];
      for (const listener of this.#listeners) listener({ volume, taskName, found });
      if (isWritable) this.contents.set(volume, [...found, taskName]);
    }
  }
}

function mountsOf(config: ContainerCreateBody['HostConfig']) {
  return (config?.Mounts ?? []).flatMap(({ Type, Source, ReadOnly }) =>
    Type === 'volume' && Source ? [{ name: Source, isWritable: !ReadOnly }] : [],
  );
}
