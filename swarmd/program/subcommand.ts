import { readOptions } from '../options/read-options.ts';
import { explain } from './explain.ts';

/** Resolves with the exit code. `validate` only reads the options and the configuration file. */
export async function runSubcommand(name: string, argv: readonly string[]): Promise<number> {
  // The clock's timers do not keep Node running.
  const keepAlive = setInterval(() => {}, 60_000);
  try {
    const options = readOptions(argv);
    if (name === 'shutdown') await (await import('./shutdown.ts')).shutDown(options);
    if (name === 'tear-down') await (await import('./tear-down.ts')).tearDown(options);
    return 0;
  } catch (error) {
    explain(error);
    return 1;
  } finally {
    clearInterval(keepAlive);
  }
}
