import { STACK_LABEL } from '../../../common/api/stacks/stack.ts';
import { WRITERS_LABEL } from '../../../common/data/volume-policy.ts';
import { CRON_LABELS } from '../../../common/formats/cron/labels.ts';
import { CANARY_LABEL } from '../../../common/workloads/policies/labels.ts';
import { DeployStackRequest } from '../../../proto/gen/swarm/control.ts';
import { Mount_MountType, ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { UpdateConfig, UpdateConfig_UpdateOrder } from '../../../proto/gen/swarm/types.ts';
import {
  isBind,
  isOfStack,
  type Mount,
  NEVER,
  type Order,
  STACK,
  type StackFile,
  type Workload,
} from './steps.ts';

const MANY = { [WRITERS_LABEL]: 'many' };
const CANARY = { [CANARY_LABEL]: 'steps=50,interval=10s' };

export function serviceSpec(
  { name, mounts, isCron, replicas = 1, hasCanary }: Workload,
  { version, order }: Omit<StackFile, 'services'> = { version: 1, order: 'stop-first' },
): ServiceSpec {
  const container = {
    image: 'busybox',
    env: [`VERSION=${version}`],
    mounts: mounts.map((mount, index) => ({
      type: isBind(mount) ? Mount_MountType.BIND : Mount_MountType.VOLUME,
      source: mount.isAnonymous ? '' : mount.volume,
      target: `/data/${index}`,
      readonly: mount.isReadOnly,
      // As Compose does. `stack down --volumes` takes a volume without this label for external.
      volumeOptions: isDeclared(mount)
        ? { labels: { [STACK_LABEL]: STACK, ...(mount.hasManyWriters && MANY) } }
        : undefined,
    })),
  };
  return ServiceSpec.fromPartial({
    annotations: {
      name,
      labels: isCron ? { [CRON_LABELS.schedule]: NEVER } : hasCanary ? CANARY : {},
    },
    mode: isCron
      ? { $case: 'replicatedJob', replicatedJob: { maxConcurrent: 1, totalCompletions: 1 } }
      : { $case: 'replicated', replicated: { replicas } },
    task: {
      runtime: { $case: 'container', container },
      restart: { condition: isCron ? 0 : 2, delay: { seconds: 1 } },
    },
    update: isCron ? undefined : updateConfig(order),
  });
}

function isDeclared({ volume, isAnonymous }: Mount): boolean {
  return isOfStack(volume) && !isAnonymous;
}

export function updateConfig(order: Order): UpdateConfig {
  const { START_FIRST, STOP_FIRST } = UpdateConfig_UpdateOrder;
  return UpdateConfig.fromPartial({
    parallelism: 1,
    monitor: { nanos: 5e8 },
    order: order === 'start-first' ? START_FIRST : STOP_FIRST,
  });
}

export function deployRequest(file: StackFile, prune: boolean): DeployStackRequest {
  const services = file.services.map((workload) => ({
    key: workload.name.slice(STACK.length + 1),
    spec: serviceSpec(workload, file),
    keepsReplicas: !workload.isCron && workload.replicas === undefined,
  }));
  return DeployStackRequest.fromPartial({ name: STACK, model: { services }, prune, force: true });
}
