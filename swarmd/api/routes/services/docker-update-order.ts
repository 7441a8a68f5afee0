// The `docker` CLI fills an absent `UpdateConfig` with stop-first once any `--update-*` flag is given. So it reads the
// default of a routed service spelled out, and what it sends back unchanged stays a default.

import type { FastifyRequest } from 'fastify';
import { STACK_LABEL } from '../../../../common/api/stacks/stack.ts';
import type { JsonReader } from '../../../../common/formats/json/reader.ts';
import { wording } from '../../../../common/remedies/advise.ts';
import { defaultOrderOf, mustStopFirst, setTo } from '../../../../manager/index.ts';
import type { Service } from '../../../../proto/gen/swarm/objects.ts';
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

/** Docker's clients send stop-first unasked. swarmctl does not, and before 0.4.0 it has no User-Agent. */
export function choosesOrder({ headers }: FastifyRequest, body: JsonReader): boolean {
  const isSwarmctl = headers['user-agent']?.startsWith('swarmctl/') ?? true;
  return isSwarmctl && Boolean(body.object('UpdateConfig')?.string('Order'));
}

/** For the write after which only its update settings keep a routed service from starting first. */
export function stopFirstWarnings(service: Service, before: Service | undefined): string[] {
  const { spec } = service;
  if (spec?.update?.order !== Order.STOP_FIRST || mustStopFirst(service)) return [];
  if (defaultOrderOf({ ...spec, update: undefined }) !== Order.START_FIRST) return [];
  if (before?.spec?.routing && defaultOrderOf(before.spec) === Order.STOP_FIRST) return [];
  const remedy = spec.annotations?.labels[STACK_LABEL]
    ? wording(setTo(service, { 'update-order': 'start-first' }))
    : `run "docker service update --update-order start-first ${spec.annotations?.name}"`;
  return [
    `Updates will stop each task before its replacement starts, so requests to the service's routes may fail: stop-first is Docker's default once any update setting is given. Unless that is intended, ${remedy}`,
  ];
}

function isShown({ headers }: FastifyRequest, spec: ServiceSpec): boolean {
  const isDocker = headers['user-agent']?.startsWith('Docker-Client/') === true;
  return isDocker && !spec.update && defaultOrderOf(spec) === Order.START_FIRST;
}
