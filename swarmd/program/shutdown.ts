import { setTimeout as sleep } from 'node:timers/promises';
import { createLogger } from '../../common/log/logger.ts';
import type { DaemonOptions } from '../options/options.ts';
import { isDaemon, PidFile } from '../supervision/pid-file.ts';

const POLL_MS = 100;

/** Prepares for a host shutdown: resolves when all containers and the daemon have stopped. */
export async function shutDown(options: DaemonOptions): Promise<void> {
  const pidFile = new PidFile(options.runDir);
  const pid = await pidFile.read();
  if (pid !== undefined && (await isDaemon(pid))) {
    process.kill(pid, 'SIGPWR');
    while (await isDaemon(pid)) await sleep(POLL_MS);
  }
  if ((await pidFile.read()) === undefined) return;
  // The daemon was stopped earlier, or has died: adopt its containers to stop them.
  const { Daemon } = await import('../wiring/daemon.ts');
  const components = { logger: createLogger('warn'), passedSockets: [], onState: () => {} };
  const daemon = new Daemon(components, options);
  await daemon.startEngine();
  await daemon.shutDown();
}
