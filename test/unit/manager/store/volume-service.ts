import { STACK_LABEL } from '../../../../common/api/stacks/stack.ts';
import { Mount_MountType, ServiceSpec } from '../../../../proto/gen/swarm/specs.ts';
import {
  UpdateConfig_UpdateOrder as Order,
  UpdateConfig_FailureAction,
} from '../../../../proto/gen/swarm/types.ts';

export interface VolumeServiceInit {
  readonly name?: string;
  readonly replicas?: number;
  readonly volumes?: readonly string[];
  readonly readonly?: boolean;
  readonly stack?: string;
  readonly policy?: string;
  readonly options?: Record<string, string>;
  /** Constrains the service to this node. */
  readonly node?: string;
  /** Changing it replaces the tasks. */
  readonly dir?: string;
  readonly startsFirst?: boolean;
}

/** By default `db`, with one replica and the volume `data`. */
export function volumeService(init: VolumeServiceInit = {}): ServiceSpec {
  const { name = 'db', replicas = 1, volumes = ['data'], policy, options = {}, dir = '' } = init;
  const labels = policy ? { 'swarm.volume.policy': policy } : {};
  const mounts = volumes.map((source, index) => ({
    type: source.startsWith('/') ? Mount_MountType.BIND : Mount_MountType.VOLUME,
    readonly: init.readonly,
    source,
    target: `/mnt/${index}`,
    volumeOptions: source.startsWith('/') ? undefined : { labels, driverConfig: { options } },
  }));
  return ServiceSpec.fromPartial({
    annotations: { name, labels: init.stack ? { [STACK_LABEL]: init.stack } : {} },
    mode: { $case: 'replicated', replicated: { replicas } },
    task: {
      runtime: { $case: 'container', container: { image: 'busybox', dir, mounts } },
      restart: { condition: 2, delay: { seconds: 1 } },
      placement: { constraints: init.node ? [`node.id==${init.node}`] : [] },
    },
    update: {
      failureAction: UpdateConfig_FailureAction.CONTINUE,
      order: init.startsFirst ? Order.START_FIRST : Order.STOP_FIRST,
    },
  });
}
