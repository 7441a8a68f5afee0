// Converts between a scenario's terms and service specs.

import { RESPONSE_TIMEOUT_LABEL } from '../../../common/edge/routes/response-timeout.ts';
import { ROUTES_LABEL } from '../../../common/edge/routes/route.ts';
import { LISTEN_TIMEOUT_LABEL } from '../../../common/workloads/labels/listen-timeout.ts';
import { AUTOSCALE_LABEL, CANARY_LABEL } from '../../../common/workloads/policies/labels.ts';
import { routesOf } from '../../../manager/model/routes/hosts.ts';
import { imageOf, withContainer } from '../../../manager/model/specs/specs.ts';
import { EndpointSpec, type ServiceSpec, type TaskSpec } from '../../../proto/gen/swarm/specs.ts';
import type { StackService } from '../../../proto/gen/swarm/stacks.ts';
import {
  UpdateConfig_FailureAction as Action,
  UpdateConfig_UpdateOrder as Order,
} from '../../../proto/gen/swarm/types.ts';
import { service } from '../../unit/manager/stacks/models.ts';
import {
  type Build,
  type Image,
  LISTEN_TIMEOUT_MS,
  RESPONSE_TIMEOUT_MS,
  type Release,
  type Setup,
} from './steps.ts';

export const HOST = 'web.test';
/** The service's second route, which a handover takes. */
export const SIDE_HOST = 'side.test';
export const IDLE_MS = 5_000;
export const ACTIONS = {
  pause: Action.PAUSE,
  rollback: Action.ROLLBACK,
  continue: Action.CONTINUE,
};

export function fileOf(setup: Setup, release: Release, hosts: readonly string[]): StackService {
  const { replicas, parallelism, canary } = setup;
  const order = setup.order === 'start-first' ? Order.START_FIRST : Order.STOP_FIRST;
  const rollback = { parallelism, order, monitor: { seconds: 1 } };
  const file = service('web', {
    replicas,
    volume: setup.hasVolume ? 'app_data' : undefined,
    task: { restart: { condition: 2, delay: { seconds: 2 } } },
    spec: { rollback, update: { ...rollback, failureAction: ACTIONS[setup.failureAction] } },
  });
  const spec = withLabels(file.spec!, {
    [RESPONSE_TIMEOUT_LABEL]: `${RESPONSE_TIMEOUT_MS}ms`,
    [LISTEN_TIMEOUT_LABEL]: `${LISTEN_TIMEOUT_MS}ms`,
    ...(canary && {
      [CANARY_LABEL]: `steps=50,interval=10s${canary === 'manual' ? ',manual' : ''}`,
    }),
    ...(setup.sleeps && { [AUTOSCALE_LABEL]: `min=0,max=1,idle=${IDLE_MS}ms` }),
  });
  return { ...file, spec: withRelease(spec, release, hosts) };
}

export function successorOf(image: Image): ServiceSpec {
  const { spec } = service('successor', { networks: [] });
  return withRelease(spec!, plainRelease(image), [SIDE_HOST]);
}

export function plainRelease(image: Image): Release {
  return { image, port: 80, published: 0, protocol: 'http' };
}

export function withRelease(
  spec: ServiceSpec,
  { image, port, published, protocol }: Release,
  hosts: readonly string[],
): ServiceSpec {
  const options = protocol === 'http' ? '' : `,protocol=${protocol}`;
  const routes = hosts.map((host) => `${host}:${port},tls=off${options}`).join(' ');
  const ports = published ? [{ targetPort: 80, publishedPort: published }] : [];
  const endpoint = EndpointSpec.fromPartial({ ports });
  return withLabels(withContainer({ ...spec, endpoint }, { image }), { [ROUTES_LABEL]: routes });
}

export function withLabels(spec: ServiceSpec, added: Record<string, string>): ServiceSpec {
  const annotations = spec.annotations!;
  return { ...spec, annotations: { ...annotations, labels: { ...annotations.labels, ...added } } };
}

export function buildOf(task: TaskSpec | undefined, endpoint: EndpointSpec | undefined): Build {
  return {
    image: imageOf(task) as Image,
    port: endpoint?.routed?.ports[0] ?? 0,
    published: endpoint?.ports[0]?.publishedPort ?? 0,
  };
}

export function releaseOf(spec: ServiceSpec): Release {
  const route = routesOf(spec).find(({ host }) => host === HOST);
  const protocol = route?.https ? 'https' : route?.h2c ? 'h2c' : 'http';
  return { ...buildOf(spec.task, spec.endpoint), protocol };
}
