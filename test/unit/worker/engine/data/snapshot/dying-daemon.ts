// dying-daemon.ts DIR FAULT REQUEST: an engine on a lab's directory, which snapshots the volume "data"
// and signals itself while the container "db" is frozen.
import { join } from 'node:path';
import { systemClock } from '../../../../../../common/async/clock.ts';
import { errorMessage } from '../../../../../../common/base/errors.ts';
import { systemRandom } from '../../../../../../common/base/random.ts';
import { silentLogger } from '../../../../../../common/log/logger.ts';
import type { NetDriverApi } from '../../../../../../netdriver/index.ts';
import { Engine } from '../../../../../../worker/engine/index.ts';
import { FakeNetDriver } from '../../fake-netdriver.ts';
import { isFrozen, signalWatchdog, type Take, take } from './snapshot-lab.ts';

export type Fault = 'kill' | 'kill-both' | 'stop';

const [dir = '', fault, request = ''] = process.argv.slice(2);
const netdriver = new FakeNetDriver() as unknown as NetDriverApi;
const engine = new Engine(
  { netdriver, clock: systemClock, random: systemRandom, logger: silentLogger },
  { stateDir: join(dir, 'state'), runDir: join(dir, 'run') },
);

function onProgress(): void {
  if (!isFrozen(engine, 'db')) return;
  console.log('frozen');
  if (fault === 'kill-both') signalWatchdog('SIGKILL');
  process.kill(process.pid, fault === 'stop' ? 'SIGSTOP' : 'SIGKILL');
}

await engine.start();
const taken = take(engine, ['data'], { ...(JSON.parse(request) as Take), onProgress });
console.log(await taken.then(() => 'accepted', errorMessage));
await engine.stop();
process.exit();
