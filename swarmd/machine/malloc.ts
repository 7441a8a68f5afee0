import koffi from 'koffi';
import type { Clock } from '../../common/async/clock.ts';

/** M_ARENA_MAX of glibc's malloc.h. */
const ARENA_MAX = -8;
const ARENAS = 2;
/** The start needs much that is free afterwards. */
const FIRST_TRIM_MS = 20_000;
const TRIM_EVERY_MS = 10 * 60_000;

/**
 * Has the threads of this process share few arenas of memory. By default glibc gives one to almost each, and a
 * daemon at rest would keep 4 MiB more than it needs. To be called before there are threads; other C
 * libraries know no arenas, and are left alone.
 */
export function limitArenas(): void {
  try {
    koffi.load('libc.so.6').func('int mallopt(int, int)')(ARENA_MAX, ARENAS);
  } catch {
    // It is not glibc.
  }
}

/**
 * Gives the machine back, now and then, what malloc keeps of freed memory: 5 to 17 MiB after a start. It is done
 * by a thread, and takes some milliseconds.
 */
export function returnFreedMemory(clock: Pick<Clock, 'setTimer'>): void {
  try {
    const trim = koffi.load('libc.so.6').func('int malloc_trim(size_t)');
    const trimAfter = (ms: number) =>
      clock.setTimer(ms, () => trim.async(0, () => trimAfter(TRIM_EVERY_MS)));
    trimAfter(FIRST_TRIM_MS);
  } catch {
    // It is not glibc.
  }
}
