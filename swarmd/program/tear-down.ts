import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { systemClock } from '../../common/async/clock.ts';
import { failedPrecondition } from '../../common/base/errors.ts';
import { systemRandom } from '../../common/base/random.ts';
import { createLogger } from '../../common/log/logger.ts';
import { isSocketListening } from '../../common/net/socket-probe.ts';
import {
  clearKernel,
  FallbackResolver,
  LinuxKernel,
  ProxyDirectory,
  RelayProcess,
} from '../../netdriver/index.ts';
import { endContainers } from '../../worker/index.ts';
import type { DaemonOptions } from '../options/options.ts';

/**
 * Ends all that this node runs, and removes what it has in the kernel: what is left is the state directory.
 * The package does it before it takes the programs away. Throws SWM_FAILED_PRECONDITION while a daemon runs.
 */
export async function tearDown(options: DaemonOptions): Promise<void> {
  const { stateDir, runDir, cgroupParent, containerd } = options;
  if (await isSocketListening(join(runDir, 'swarmd.sock'))) {
    throw failedPrecondition(
      'swarmd is running on this node',
      'Stop it first: systemctl stop swarmd.socket swarmd',
    );
  }
  // Since the last start of the machine there was no daemon.
  if (!existsSync(runDir)) return;
  const components = { clock: systemClock, random: systemRandom, logger: createLogger('warn') };
  const address = containerd ? { containerdAddress: containerd } : {};
  // First, because `endContainers` unmounts the tmpfs with HAProxy's PID files.
  await new ProxyDirectory(runDir).remove();
  await endContainers(components, { stateDir, runDir, cgroupParent, ...address });
  new FallbackResolver(components, { runDir }).endPredecessor();
  const nothing = { netns: '', scheduler: 'rr', ports: [] } as const;
  await new RelayProcess(components, { runDir }).apply(nothing);
  await clearKernel(new LinuxKernel(), { stateDir: join(stateDir, 'network') });
  await rm(runDir, { recursive: true, force: true });
}
