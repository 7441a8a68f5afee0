import type { ReadTx } from '../../../manager/store/types.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { TaskSpec } from '../../../proto/gen/swarm/specs.ts';
import type { StackService } from '../../../proto/gen/swarm/stacks.ts';
import { service } from '../../unit/manager/stacks/models.ts';

export const INTERVAL_MS = 10_000;
export const DOWN_DELAY_MS = 30_000;
export const IDLE_MS = 20_000;
export const MAX_REPLICAS = 5;
export const LATENCY_MS = 20;
export const CPU_SECONDS_PER_REQUEST = 0.008;
/** All targets ask for one replica per this rate. */
export const RPS_PER_REPLICA = 50;
export const TARGETS = ['rps=50', 'cpu=40', 'concurrency=1', 'rps=50,cpu=40'];

/** An image's name says how it behaves, and its tag numbers the release. */
export type Behavior = 'good' | 'failing' | 'slow' | 'crashing';

export interface App {
  /** `app_web` belongs to a stack. */
  readonly name: string;
  readonly min: number;
  readonly target: string;
  readonly steps: string;
  readonly isManual: boolean;
  /** The load that clients offer now. */
  rps: number;
}

export function isInStack({ name }: App): boolean {
  return name.startsWith('app_');
}

export function behaviorOf(image: string): Behavior {
  return (/failing|slow|crashing/.exec(image)?.[0] as Behavior) ?? 'good';
}

export function imageOf(spec: TaskSpec | undefined): string {
  return spec?.runtime?.$case === 'container' ? spec.runtime.container.image : '';
}

export function countOf({ spec }: Service): number {
  return spec?.mode?.$case === 'replicated' ? spec.mode.replicated.replicas : 0;
}

export function serviceOf(tx: ReadTx, { name }: Pick<App, 'name'>): Service | undefined {
  return [...tx.all('service')].find(({ spec }) => spec?.annotations?.name === name);
}

export const UPDATE = {
  // Start first, and continue after a failure: a pause would wait for a user.
  order: 1,
  failureAction: 1,
  parallelism: 2,
  monitor: { seconds: 1 },
};

export function modelOf(app: App, image: string): StackService {
  const { name, min, target, steps, isManual } = app;
  const key = name.replace('app_', '');
  const idle = min === 0 ? `,idle=${IDLE_MS / 1000}s` : '';
  const labels = {
    'swarm.routes': `${key}.test:80,tls=off`,
    'swarm.canary': `steps=${steps},interval=${INTERVAL_MS / 1000}s${isManual ? ',manual' : ''}`,
    'swarm.autoscale': `min=${min},max=${MAX_REPLICAS},${target},down-delay=${DOWN_DELAY_MS / 1000}s${idle}`,
  };
  const spec = { annotations: { name, labels }, update: UPDATE, rollback: UPDATE };
  return service(key, { image, networks: [], spec });
}
