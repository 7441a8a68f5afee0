import { mkdtempSync, rmdirSync, unlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { SwarmError } from '../../../common/base/errors.ts';
import { errorCode } from '../../../common/base/system-errors.ts';
import { unlessMissing } from '../../runtime/system/held-file.ts';
import { unmount } from '../../runtime/system/libc.ts';
import { RemoteMounts } from '../../runtime/system/remote-mounts.ts';
import type { FsHelper } from '../files/helper/fs-helper.ts';
import { remoteMountOf } from '../files/volume-source.ts';
import type { MountPoint } from '../types.ts';
import type { Volumes } from './volumes.ts';

/** A mount point whose source exists. `sourceFlags` are the `MountFlag`s of the source's mount. */
export type CheckedMountPoint = MountPoint & { readonly sourceFlags: number };

/**
 * Checks mount sources and pins them against path swaps. runc resolves a source by path, and under
 * a volume another container could redirect that path after it was checked. The checked file is
 * therefore bind-mounted in `dir` until the container has mounted it and `release` is called.
 */
export class HeldSources {
  readonly #volumes: Volumes;
  readonly #fsHelper: FsHelper;
  readonly #dir: string;
  readonly #pins: string[] = [];

  constructor(components: { volumes: Volumes; fsHelper: FsHelper }, init: { dir: string }) {
    this.#volumes = components.volumes;
    this.#fsHelper = components.fsHelper;
    this.#dir = init.dir;
  }

  /** Call `release` also if this fails. */
  async hold(points: readonly MountPoint[], signal: AbortSignal): Promise<CheckedMountPoint[]> {
    if (points.length === 0) return [];
    const remotes = new RemoteMounts();
    const checked: CheckedMountPoint[] = [];
    for (const point of points) {
      const hasSource = point.type !== 'tmpfs';
      checked.push(
        hasSource ? await this.#hold(point, remotes, signal) : { ...point, sourceFlags: 0 },
      );
    }
    return checked;
  }

  release(): void {
    for (const path of this.#pins.splice(0)) {
      try {
        unmount(path);
      } catch {
        // The mount itself had failed.
      }
      unlessMissing(() => removePin(path));
      rmdirSync(dirname(path));
    }
  }

  async #hold(
    point: MountPoint,
    remotes: RemoteMounts,
    signal: AbortSignal,
  ): Promise<CheckedMountPoint> {
    const source = this.#volumes.sourceOf(point);
    const options = { remote: remoteMountOf(source, remotes), signal };
    const found = await this.#fsHelper.run('probeSource', source, options);
    if (!found && point.type === 'volume' && source.base === undefined) {
      throw new SwarmError(
        'SWM_FAILED_PRECONDITION',
        `volume ${point.name} has lost its directory ${source.path}: restore the directory, or remove the volume to start with an empty one`,
      );
    }
    if (!found) {
      const message = source.isSubpath
        ? `cannot access path ${source.path}: the ${point.type} has no such subpath`
        : `error while creating mount source path: ${point.type} source ${source.path} does not exist`;
      throw new SwarmError('SWM_INVALID_ARGUMENT', message);
    }
    if (source.base === undefined) return { ...point, sourceFlags: found.flags };
    const target = join(mkdtempSync(join(this.#dir, 'source-')), 'place');
    this.#pins.push(target);
    await this.#fsHelper.run('pinSource', { source, target }, options);
    return { ...point, source: target, sourceFlags: found.flags };
  }
}

/** Never recursive: if the pin is still mounted, the contents are the volume's. */
function removePin(path: string): void {
  try {
    unlinkSync(path);
  } catch (error) {
    if (errorCode(error) !== 'EISDIR') throw error;
    rmdirSync(path);
  }
}
