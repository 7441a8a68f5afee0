import { isBindName } from '../../../common/data/volume-stamp.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { hasHostPorts, isGlobal, isJob } from '../specs/modes.ts';
import { networksOf } from '../specs/specs.ts';
import { type LocalVolume, oneWriterVolumes } from '../volumes/local-volumes.ts';
import { manyWritersRemedy } from '../volumes/many-writers.ts';

export interface CanaryObstacle {
  readonly reason: string;
  /** The alternative to removing the policy, as the start of a sentence. */
  readonly remedy: string;
}

const REPLICATE = 'Use a replicated service';

/** Why two versions of the service cannot run side by side. */
export function canaryObstacle(service: Service): CanaryObstacle | undefined {
  if (isJob(service)) return { reason: 'a job would do its work twice', remedy: REPLICATE };
  if (isGlobal(service))
    return { reason: 'a global service runs only one task per node', remedy: REPLICATE };
  if (hasHostPorts(service)) {
    return {
      reason: 'two versions cannot share a port that is published in host mode',
      remedy: 'Use a route or an ingress port',
    };
  }
  if (networksOf(service.spec).some(({ addresses }) => addresses.length > 0))
    return { reason: 'two versions cannot share a fixed IP address', remedy: 'Use a VIP' };
  const volume = oneWriterVolumes(service).find(({ isWritable }) => isWritable);
  return (
    volume && {
      reason: `two versions would write to ${describe(volume)}`,
      remedy: `${manyWritersRemedy(service, volume)}. Otherwise mount it read-only`,
    }
  );
}

function describe({ name, target, policy }: LocalVolume): string {
  const kind = policy === 'pin' ? 'pinned' : 'local';
  if (target) return `the ${kind} volume at ${target}`;
  return isBindName(name) ? `a ${kind} bind mount` : `the ${kind} volume ${name}`;
}
