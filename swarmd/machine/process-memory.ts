import { promisify } from 'node:util';
import koffi from 'koffi';
import type { ProcessMemory } from './reclaim.ts';
import { withEagerBytecodeFlush } from './v8-tuning.ts';

/** From glibc's malloc.h and V8's v8-isolate.h. */
const M_ARENA_MAX = -8;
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
  rss: () => process.memoryUsage.rss(),

  // `gc()` would block the event loop for the whole collection; this one is incremental.
  shrinkHeap: (wait) =>
    withEagerBytecodeFlush(async () => {
      const isolate: unknown = nativeFunction(CURRENT_ISOLATE)?.();
      if (isolate) await callInThread(NOTIFY_PRESSURE, isolate, MODERATE_PRESSURE);
      await wait();
    }),

  trim: () => callInThread('int malloc_trim(size_t)', 0),
};
