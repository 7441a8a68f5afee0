import { Session } from 'node:inspector/promises';
import { pathToFileURL } from 'node:url';

const PRODUCT = /\/(common|manager|netdriver|proto|swarmd|worker)\//;
const NOT_PRODUCT = /\/(test|node_modules)\//;
const ROOT = pathToFileURL(process.cwd()).href;

/** Counts the calls of the product's functions in this process, which V8 then no longer optimizes. */
export class FunctionCalls {
  readonly #session = new Session();

  static async start(): Promise<FunctionCalls> {
    const calls = new FunctionCalls();
    calls.#session.connect();
    await calls.#session.post('Profiler.enable');
    await calls.#session.post('Profiler.startPreciseCoverage', { callCount: true });
    return calls;
  }

  /** The calls during `action`, by `file function`. */
  async during(action: () => Promise<unknown>): Promise<Record<string, number>> {
    await this.#session.post('Profiler.takePreciseCoverage');
    await action();
    const { result } = await this.#session.post('Profiler.takePreciseCoverage');
    const calls: Record<string, number> = {};
    for (const { url, functions } of result) {
      const file = url.replace(ROOT, '');
      if (!PRODUCT.test(file) || NOT_PRODUCT.test(file)) continue;
      // tsx calls `__name` for each closure.
      for (const { functionName, ranges } of functions.filter((f) => f.functionName !== '__name')) {
        const name = `${file.slice(1)} ${functionName}`;
        calls[name] = (calls[name] ?? 0) + (ranges[0]?.count ?? 0);
      }
    }
    return calls;
  }
}
