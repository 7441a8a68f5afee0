import { mkdirSync, mkdtempSync, rmdirSync, unlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { SwarmError } from '../../../common/errors.ts';
import { HeldFile, unlessMissing } from '../../runtime/held-file.ts';
import { unmount } from '../../runtime/libc.ts';
import { bindMount } from '../../runtime/rootfs.ts';
import type { MountPoint } from '../types.ts';
import type { Volumes } from './volumes.ts';

/**
 * Pins mount sources against path swaps. runc resolves a source by path, and under a volume another
 * container could redirect that path after it was checked. The checked file is therefore
 * bind-mounted in `dir` until the container has mounted it and `release` is called.
 */
export class HeldSources {
  readonly points: readonly MountPoint[];
  readonly #places: { path: string; isDirectory: boolean }[] = [];

  constructor(points: readonly MountPoint[], init: { volumes: Volumes; dir: string }) {
    try {
      this.points = points.map((point) => {
        if (!init.volumes.contains(point.source)) return point;
        return { ...point, source: this.#hold(point, init.volumes, init.dir) };
      });
    } catch (error) {
      this.release();
      throw error;
    }
  }

  release(): void {
    for (const { isDirectory, path } of this.#places.splice(0)) {
      try {
        unmount(path);
      } catch {
        // The mount itself had failed.
      }
      // Never recursive: if it is still mounted, the contents are the volume's.
      if (isDirectory) rmdirSync(path);
      else unlinkSync(path);
      rmdirSync(dirname(path));
    }
  }

  #hold({ source, type }: MountPoint, volumes: Volumes, dir: string): string {
    const file = unlessMissing(() => volumes.hold(source));
    if (!file) {
      const message = `error while creating mount source path: ${type} source ${source} does not exist`;
      throw new SwarmError('SWM_INVALID_ARGUMENT', message);
    }
    try {
      const path = join(mkdtempSync(join(dir, 'source-')), 'place');
      const isDirectory = file.stats().isDirectory();
      if (isDirectory) mkdirSync(path);
      else writeFileSync(path, '');
      this.#places.push({ path, isDirectory });
      bindMount(file.path, path, () => HeldFile.at(path));
      return path;
    } finally {
      file.close();
    }
  }
}
