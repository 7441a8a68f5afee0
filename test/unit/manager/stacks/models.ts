import { DeployStackRequest } from '../../../../proto/gen/swarm/control.ts';
import { type Mount, ServiceSpec } from '../../../../proto/gen/swarm/specs.ts';
import {
  StackDependency_Condition as Condition,
  StackService,
} from '../../../../proto/gen/swarm/stacks.ts';

type SpecInit = Parameters<typeof ServiceSpec.fromPartial>[0];
export type MountInit = Parameters<typeof Mount.fromPartial>[0];
export type RequestInit = Parameters<typeof DeployStackRequest.fromPartial>[0];

export interface ServiceInit {
  readonly image?: string;
  /** Default: as a file without `replicas`. */
  readonly replicas?: number;
  readonly isJob?: boolean;
  readonly needs?: Readonly<Record<string, 'started' | 'healthy' | 'completed'>>;
  /** Applied to each of `needs`. */
  readonly dependency?: { readonly isOptional?: boolean; readonly restarts?: boolean };
  /** The images of its pre-start steps. */
  readonly preStart?: readonly string[];
  readonly secret?: string;
  readonly volume?: string;
  readonly mounts?: readonly MountInit[];
  readonly port?: number;
  readonly networks?: readonly string[];
  readonly spec?: SpecInit;
  readonly task?: SpecInit['task'];
}

export const BIND: MountInit = { type: 0, source: '/srv/db', target: '/data' };
export const NFS = mount('nfs', {
  volumeOptions: {
    driverConfig: { options: { type: 'nfs', o: 'addr=192.0.2.1', device: ':/db' } },
  },
});

/** The volume `source` at `/<source>`. */
export function mount(source: string, init: MountInit = {}): MountInit {
  return { type: 1, source, target: `/${source}`, ...init };
}

const CONDITIONS = {
  started: Condition.STARTED,
  healthy: Condition.HEALTHY,
  completed: Condition.COMPLETED,
};

/** A service of the stack `app`. */
export function service(key: string, init: ServiceInit = {}): StackService {
  const { image = key, replicas, secret, volume, port, networks = ['app_default'] } = init;
  const container = {
    image,
    secrets: secret ? [{ secretName: secret, file: { name: 'password', uid: '0', gid: '0' } }] : [],
    mounts: volume ? [{ type: 1, source: volume, target: '/data' }] : [...(init.mounts ?? [])],
  };
  const spec = ServiceSpec.fromPartial({
    annotations: { name: `app_${key}` },
    mode: init.isJob
      ? { $case: 'replicatedJob', replicatedJob: { maxConcurrent: 1, totalCompletions: 1 } }
      : { $case: 'replicated', replicated: { replicas: replicas ?? 1 } },
    endpoint: { ports: port ? [{ targetPort: 80, publishedPort: port }] : [] },
    task: {
      runtime: { $case: 'container', container },
      restart: { condition: init.isJob ? 0 : 2, delay: { seconds: 1 } },
      networks: networks.map((target) => ({ target, aliases: [key] })),
      ...init.task,
    },
    ...init.spec,
  });
  const dependsOn = Object.entries(init.needs ?? {}).map(([other, condition]) => ({
    key: other,
    condition: CONDITIONS[condition],
    ...init.dependency,
  }));
  const preStart = (init.preStart ?? []).map((step) => ({ image: step }));
  const keepsReplicas = replicas === undefined && !init.isJob;
  return StackService.fromPartial({ key, spec, keepsReplicas, dependsOn, preStart });
}

export interface DeployInit extends RequestInit {
  /** The data of the secret `app_password`. */
  readonly password?: string;
}

/** A deploy of the stack `app`, with the network `app_default` unless `model` has others. */
export function deployOf(
  services: readonly StackService[],
  { password, model, ...init }: DeployInit = {},
): DeployStackRequest {
  const secrets = password
    ? [{ annotations: { name: 'app_password' }, data: Buffer.from(password) }]
    : [];
  const networks = [{ annotations: { name: 'app_default' } }];
  return DeployStackRequest.fromPartial({
    name: 'app',
    ...init,
    model: { services, networks, secrets, ...model },
  });
}
