import { readFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import koffi from 'koffi';
import type { ProcessMemory } from './reclaim.ts';

/** From glibc's malloc.h, Linux's mman.h and V8's v8-isolate.h. */
const M_ARENA_MAX = -8;
const MADV_DONTNEED = 4;
const MODERATE_PRESSURE = 1;

/** `Isolate::GetCurrent` and `Isolate::MemoryPressureNotification`, which Node exports for addons. */
const CURRENT_ISOLATE = 'void *_ZN2v87Isolate10GetCurrentEv()';
const NOTIFY_PRESSURE =
  'void _ZN2v87Isolate26MemoryPressureNotificationENS_19MemoryPressureLevelE(void *, int)';

type NativeFunction = ReturnType<ReturnType<typeof koffi.load>['func']>;

/** Undefined if the process has no such function: musl has neither arenas nor `malloc_trim`. */
function nativeFunction(declaration: string): NativeFunction | undefined {
  try {
    return koffi.load(null).func(declaration);
  } catch {
    return undefined;
  }
}

async function callInThread(declaration: string, ...args: unknown[]): Promise<void> {
  const call = nativeFunction(declaration);
  if (call) await promisify(call.async)(...args);
}

/**
 * Makes all threads allocate from glibc's main arena, the only one that `malloc_trim` can shrink.
 * Call it before the thread pool starts.
 */
export function limitArenas(): void {
  nativeFunction('int mallopt(int, int)')?.(M_ARENA_MAX, 1);
}

export const processMemory: ProcessMemory = {
  cpuMs() {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1000;
  },

  rss: () => process.memoryUsage.rss(),

  // `gc()` would block the event loop for the whole collection; this one is incremental.
  async shrinkHeap() {
    const isolate: unknown = nativeFunction(CURRENT_ISOLATE)?.();
    if (isolate) await callInThread(NOTIFY_PRESSURE, isolate, MODERATE_PRESSURE);
  },

  trim: () => callInThread('int malloc_trim(size_t)', 0),

  async unmapExecutable() {
    const smaps = await readFile('/proc/self/smaps', 'utf8').catch(() => '');
    for (const { start, end } of cleanMappings(smaps, process.execPath)) {
      await callInThread('int madvise(uintptr_t, size_t, int)', start, end - start, MADV_DONTNEED);
    }
  },
};

/**
 * The read-only mappings of `file` that equal its contents. One with private pages, anonymous or
 * swapped out, has been relocated or patched, and unmapping would lose that.
 */
export function cleanMappings(smaps: string, file: string): { start: bigint; end: bigint }[] {
  return smaps.split(/^(?=[\da-f]+-)/m).flatMap((entry) => {
    const [, start, end, path] = /^(\w+)-(\w+) r-[x-]p \S+ \S+ \d+ +(.*)/.exec(entry) ?? [];
    const isClean = /^Anonymous: +0 kB/m.test(entry) && /^Swap: +0 kB/m.test(entry);
    return path === file && isClean
      ? [{ start: BigInt(`0x${start}`), end: BigInt(`0x${end}`) }]
      : [];
  });
}
