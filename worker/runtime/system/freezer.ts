import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ignoringErrors } from '../../../common/base/system-errors.ts';
import { CGROUP_ROOT } from './cgroup.ts';

/** A cgroup that was removed, before or after its file was opened. */
const GONE = ['ENOENT', 'ENODEV'];

export interface Freezer {
  readonly version: 1 | 2;
  readonly dir: string;
}

export type FreezerState = 'thawed' | 'freezing' | 'frozen' | 'gone';

export function freezerOf(cgroup: string, version: 1 | 2): Freezer {
  return { version, dir: join(CGROUP_ROOT, version === 1 ? 'freezer' : '', cgroup) };
}

export function freezerState({ dir, version }: Freezer): FreezerState {
  const read = (file: string) => readFileSync(join(dir, file), 'utf8').trim();
  const state = (): FreezerState => {
    if (version === 1) return read('freezer.state').toLowerCase() as FreezerState;
    if (read('cgroup.freeze') === '0') return 'thawed';
    return read('cgroup.events').includes('frozen 1') ? 'frozen' : 'freezing';
  };
  return ignoringErrors(GONE, state) ?? 'gone';
}

/** Does not wait: a process freezes only when it leaves an uninterruptible system call. */
export function setFrozen({ dir, version }: Freezer, isFrozen: boolean): void {
  const [file, frozen, thawed] =
    version === 1 ? ['freezer.state', 'FROZEN', 'THAWED'] : ['cgroup.freeze', '1', '0'];
  const value = isFrozen ? frozen : thawed;
  ignoringErrors(GONE, () => writeFileSync(join(dir, file), value, { flag: 'r+' }));
}
