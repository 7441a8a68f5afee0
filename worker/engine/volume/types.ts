import type { VolumeStamp } from '../../../proto/gen/swarm/volumes.ts';
import type { StampEntry } from './stamp-rules.ts';
import type { StampTable } from './stamp-table.ts';

/** Named volumes in place of a container's anonymous and image volumes. */
export interface SlotVolumes {
  readonly labels: Readonly<Record<string, string>>;
  /** By target. The other targets stay anonymous. */
  namesFor(targets: readonly string[]): ReadonlyMap<string, string>;
}

export interface VolumeInfo {
  readonly name: string;
  readonly driver: string;
  readonly mountpoint: string;
  readonly createdAt: number;
  readonly labels: Readonly<Record<string, string>>;
  readonly options: Readonly<Record<string, string>>;
}

/** The host name of one writer of a volume. The other fields are digests, since xattr space is scarce. */
export interface WriterName {
  /** Of the service's name and the slot's number. */
  readonly slot: string;
  /** Of the command and the slot's number: the same after a rename, or in another stack. */
  readonly program: string;
  readonly hostname: string;
}

/** A user named the volume or its container; its stamp shows that nothing needs it; or another copy has its files. */
export type DeleteReason = 'named' | 'unused' | 'replaced' | KeptDeleteReason;

/** A user has confirmed the kept copy with this stamp, or a copy that stays has the same files. */
export type KeptDeleteReason =
  | { readonly kind: 'confirmed'; readonly stamp: VolumeStamp }
  | {
      readonly kind: 'duplicate';
      readonly stamp: VolumeStamp;
      readonly digest: string;
      readonly originalDigest: string;
      readonly isOriginalPinned: () => boolean;
    };

export interface VolumesApi {
  readonly stamps: StampTable;
  /** Undefined for an anonymous or provisional volume. */
  stampOf(name: string): VolumeStamp | undefined;
  create(spec: {
    name?: string;
    driver?: string;
    labels?: Record<string, string>;
    options?: Record<string, string>;
    /** The owner of a new volume, empty for the admins. By default, its stack label decides. */
    stack?: string | undefined;
    /** See `StampEntry`. */
    isProvisional?: boolean;
  }): Promise<VolumeInfo>;
  /** Gives an anonymous volume a name, also while containers run with it. It becomes provisional. */
  rename(from: string, to: Pick<VolumeInfo, 'name' | 'labels'>): Promise<void>;
  /** For a volume whose directory is gone: makes it empty and provisional, with a new data ID. */
  recreate(name: string): Promise<void>;
  /** Of a volume or a bind source. A remote one has none, and stores none. */
  writerNames(name: string): readonly WriterName[];
  setWriterNames(name: string, names: readonly WriterName[]): void;
  list(): readonly VolumeInfo[];
  inspect(name: string): VolumeInfo;
  remove(name: string, force: boolean, reason?: DeleteReason): Promise<void>;
  /** Ids of the containers that mount it. */
  users(name: string): readonly string[];
  /** Bytes of its files, found by walking over them; -1 for what is mounted from somewhere else. */
  size(name: string): Promise<number>;
  /** Whether it is a folder with nothing in it, and no container has it: it could as well be made anew. */
  isBlank(name: string): Promise<boolean>;
  /** Removes those that no container mounts: without `all` only those that were made without a name. */
  prune(options: {
    all: boolean;
    selects: (volume: VolumeInfo) => boolean;
  }): Promise<{ deleted: string[]; reclaimed: number }>;
}

/** The node's volumes, as this module needs them. */
export interface VolumeTable extends VolumesApi {
  readonly dir: string;
  has(name: string): boolean;
  inspectPlain(name: string): VolumeInfo;
  directoryOf(name: string): string;
  whileUnused<T>(name: string, action: () => Promise<T>): Promise<T>;
  /** Stores the record of a volume, and writes its stamp into the directory that is about to become its own. */
  prepare(volume: VolumeInfo, dir: string, entry: StampEntry): Promise<void>;
}
