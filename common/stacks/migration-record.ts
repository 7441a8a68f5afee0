// What `cluster migrate` adapted in a stack. Deploys of the original file adapt it in the same way.

import { createHash } from 'node:crypto';

/** Names the source of an imported object. On a stack's config, it marks an import before 0.5.0. */
export const ORIGIN_LABEL = 'swarmctl.import.origin';
/** The name under which a migration created a volume. */
export const NAME_LABEL = 'swarmctl.import.name';

export interface MigrationRecord {
  /** The ID of the source: a Docker Swarm, or the engine of a Compose project. */
  readonly origin: string;
  /** The command that finishes a cutover. While it is set, data may be missing here. */
  readonly pending?: string | undefined;
  /** The project's directory at the source. Docker Swarm does not record it. */
  readonly directory?: string | undefined;
  /** Constraints for all services, also later ones, while the stack relies on one node's engine socket. */
  readonly pins?: readonly string[] | undefined;
  readonly binds: readonly MigratedBind[];
  readonly services: readonly MigratedService[];
}

/** A bind mount at the source, and what stands for it here. */
export interface MigratedBind {
  readonly service: string;
  readonly target: string;
  /** The absolute path at the source. */
  readonly source: string;
  readonly to: { readonly hostPath: string } | BindCopy;
}

/** A volume with the files of a host path. */
export interface BindCopy {
  readonly volume: string;
  /** The copied path: the bind's source, or a directory above it. */
  readonly root: string;
  /** `root` is a file, which the volume holds under its base name. */
  readonly isFile: boolean;
  /** Some service could write to it, so it is data, and no deploy replaces it with a project's files. */
  readonly isWritten: boolean;
  /** The `filesDigest` of `root` when it was copied. Absent beyond the limits of a deploy's copies. */
  readonly digest?: string | undefined;
}

export interface MigratedService {
  readonly name: string;
  /** Each constraint that named a source node, and its replacement. */
  readonly constraints: readonly (readonly [from: string, to: string])[];
  /** Each host name or variable with a template of the node, and the value under which the data was written. */
  readonly names?: readonly (readonly [from: string, to: string])[] | undefined;
  /** Added constraints, which keep the service with data that the scheduler does not follow. */
  readonly pins: readonly string[];
  /** The targets of its anonymous and image volumes. A mount of each lets the scheduler find the copy. */
  readonly anonymous: readonly string[];
  /** It had run to completion, so it was left out or got no replicas. */
  readonly isFinished?: boolean | undefined;
  /** Digests of its spec at the source and here, which tell a repeat the side that has changed. */
  readonly release?: { readonly source: string; readonly target?: string | undefined } | undefined;
}

/**
 * `files` are the regular files, by their path in the volume. They exclude symlinks, `.git`, and the
 * directories that have a volume of their own.
 */
export function filesDigest(files: ReadonlyMap<string, Buffer>): string {
  const hash = createHash('sha256');
  for (const [path, data] of [...files].sort(([a], [b]) => (a < b ? -1 : 1)))
    hash.update(JSON.stringify([path, data.length])).update(data);
  return hash.digest('hex');
}
