// The `docker` CLI fills an absent `UpdateConfig` with stop-first once any `--update-*` flag is given. So it reads the
// default of a routed service spelled out, and what it sends back unchanged stays a default.

import type { FastifyRequest } from 'fastify';
import { defaultOrderOf } from '../../../../manager/index.ts';
import type { ServiceSpec } from '../../../../proto/gen/swarm/specs.ts';
import {
  UpdateConfig_UpdateOrder as Order,
  UpdateConfig,
} from '../../../../proto/gen/swarm/types.ts';

const START_FIRST = UpdateConfig.fromPartial({ parallelism: 1, order: Order.START_FIRST });

export function withShownOrder(request: FastifyRequest, spec: ServiceSpec): ServiceSpec {
  return isShown(request, spec) ? { ...spec, update: START_FIRST } : spec;
}

export function withoutShownOrder(
  request: FastifyRequest,
  sent: ServiceSpec,
  stored: ServiceSpec | undefined,
): ServiceSpec {
  if (!sent.update || !stored || !isShown(request, stored)) return sent;
  const encode = (config: UpdateConfig) => UpdateConfig.encode(config).finish();
  const isUnchanged = Buffer.compare(encode(sent.update), encode(START_FIRST)) === 0;
  return isUnchanged ? { ...sent, update: undefined } : sent;
}

function isShown({ headers }: FastifyRequest, spec: ServiceSpec): boolean {
  const isDocker = headers['user-agent']?.startsWith('Docker-Client/') === true;
  return isDocker && !spec.update && defaultOrderOf(spec) === Order.START_FIRST;
}
