import { createContext, Script } from 'node:vm';
import { errorCode } from '../base/system-errors.ts';
import { ENGINE_LIMITS } from '../limits/engine.ts';
import { REQUEST_LIMITS } from '../limits/http.ts';
import { checkLimit, limitExceeded } from '../limits/limit.ts';

const LIMIT = ENGINE_LIMITS.patternCpu;
const TIMEOUT_MS = LIMIT.max * 1000;

let runner: { script: Script; context: { work?: () => unknown } } | undefined;

/** The texts that match. Throws SWM_INVALID_ARGUMENT, naming `field`, if that takes too long. */
export function matchingTexts(pattern: RegExp, texts: readonly string[], field: string): string[] {
  // Compiling cannot be interrupted, and takes seconds for a long, deeply nested pattern.
  checkLimit(REQUEST_LIMITS.pattern, field, pattern.source.length);
  return withinPatternLimit(field, () => texts.filter((text) => pattern.test(text)));
}

/**
 * Runs `work`, which matches user-supplied patterns and has no side effects. JavaScript's regular
 * expressions backtrack, so `(a+)+$` can run for years; only the timeout of `vm` interrupts them.
 */
export function withinPatternLimit<T>(field: string, work: () => T): T {
  runner ??= { script: new Script('work()'), context: createContext() };
  const { script, context } = runner;
  const before = process.cpuUsage();
  context.work = work;
  try {
    for (;;) {
      try {
        return script.runInContext(context, { timeout: TIMEOUT_MS }) as T;
      } catch (error) {
        if (errorCode(error) !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw error;
      }
      // The timeout is wall-clock time: a process that was starved of CPU tries again.
      const { user, system } = process.cpuUsage(before);
      const usedMs = Math.ceil((user + system) / 1000);
      if (usedMs > TIMEOUT_MS / 2)
        throw limitExceeded(LIMIT, field, Math.max(usedMs, TIMEOUT_MS + 1) / 1000);
    }
  } finally {
    delete context.work;
  }
}
