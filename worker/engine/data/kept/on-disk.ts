import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../../../common/async/clock.ts';
import { STAMP_FILE } from '../../volume/stamp-files.ts';
import type { Volumes } from '../../volume/volumes.ts';
import { runOperation } from '../transfer/transfer-process.ts';
import { type KeptFiles, KeptVolumes } from './kept-volumes.ts';

export function keptVolumesOnDisk(volumes: Volumes, clock: Clock): KeptVolumes {
  const files: KeptFiles = {
    scan: (name, withContent, signal = new AbortController().signal) =>
      runOperation('scan', { dir: volumes.inspectPlain(name).mountpoint, withContent }, { signal }),
    stampedAt: async (name) => (await stat(join(volumes.directoryOf(name), STAMP_FILE))).mtimeMs,
  };
  return new KeptVolumes({ clock, files, volumes });
}
