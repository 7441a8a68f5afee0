import { sleep } from '../../../common/async/clock.ts';
import { isSwarmError, SwarmError } from '../../../common/base/errors.ts';
import { removableVolume, volumesOfStack } from '../../../manager/index.ts';
import { standbyOf } from '../../../manager/model/volumes/copies/standby.ts';
import type { SimCluster } from '../cluster/sim-cluster.ts';
import type { SimWorker } from '../cluster/sim-worker.ts';
import { Violation } from '../world/world.ts';
import { STACK } from './steps.ts';

const POLL_MS = 200;
const POLLS_MAX = 75;

/** `stack down --volumes`: what swarmctl and the daemon's route do around the manager's operations. */
export async function stackDown(cluster: SimCluster): Promise<void> {
  const { manager, store, process } = cluster.leader()!.life!;
  const { control } = manager!;
  const until = async (condition: () => boolean) => {
    for (let polls = 0; polls < POLLS_MAX && !condition(); polls++)
      await sleep(process.clock, POLL_MS);
    return condition();
  };
  const reachable = () => cluster.workers.filter(({ running, isMember }) => running && isMember);
  const doomed = store
    .view((tx) => finish(volumesOfStack(tx, STACK)))
    .filter(({ refusal, isExternal }) => !refusal && !isExternal)
    .filter(({ name }) => !reachable().some((worker) => hasStandaloneUser(worker, name)));
  await control.removeStack({ name: STACK }).catch(unlessGone);
  const isGone = () => store.view((tx) => tx.find('stack', { name: STACK }).length === 0);
  if (!(await until(isGone)))
    throw new SwarmError('SWM_TIMEOUT', 'the stack is still being removed');
  const volumes = store.view((tx) =>
    doomed.flatMap(({ name }) => removableVolume(tx, STACK, name) ?? []),
  );
  for (const { name, copies } of volumes) {
    let isRefused = false;
    for (const worker of reachable().filter((one) => copies.some((c) => c.nodeId === one.nodeId))) {
      const { disk } = worker.engine.volumes;
      if (!(await until(() => disk.users(name).length === 0))) isRefused = true;
      else if (disk.list().some((volume) => volume.name === name))
        await worker.removeVolume(name).catch(unlessGone);
    }
    if (isRefused) continue;
    try {
      await control.releaseStackVolume({ name: STACK, volume: name });
      if (store.view((tx) => standbyOf(tx, name)?.copy))
        throw new Violation(`the standby copy of the deleted volume ${name} can be promoted`);
    } catch (error) {
      // A refusal must not hide from the oracle that copies were deleted.
      if (!(error instanceof SwarmError)) throw error;
    }
  }
}

function unlessGone(error: unknown): void {
  if (!isSwarmError(error, 'SWM_NOT_FOUND')) throw error;
}

function hasStandaloneUser({ engine }: SimWorker, volume: string): boolean {
  const api = engine.volumes.api();
  return engine.volumes.disk.users(volume).some((id) => api.get(id).taskId === '');
}

function finish<T>(steps: Iterator<unknown, T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}
