import { invalid } from '../../../../common/base/errors.ts';
import type { JsonReader } from '../../../../common/formats/json/reader.ts';
import { CLUSTER_LIMITS } from '../../../../common/limits/cluster.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';
import {
  Sidecar_Completion as Completion,
  RestartPolicy_RestartCondition as Condition,
  type NetworkAttachmentConfig,
  Placement,
  type RestartPolicy,
  type Sidecar,
  type TaskSpec,
} from '../../../../proto/gen/swarm/specs.ts';
import { ResourceRequirements, type Resources } from '../../../../proto/gen/swarm/types.ts';
import { notImplemented } from '../../http/errors.ts';
import {
  type Complete,
  driverFromApi,
  durationFromApi,
  genericResourcesFromApi,
} from '../common.ts';
import { containerSpecFromApi } from './container-spec-from-api.ts';
import { completions, restartConditions } from './task-spec-to-api.ts';

/** Throws SWM_NOT_IMPLEMENTED for runtimes other than containers. */
export function taskSpecFromApi(json: JsonReader): Complete<TaskSpec> {
  checkRuntime(json);
  const { container, resources, logDriver } = containerFromApi(json);
  const restart = json.object('RestartPolicy');
  const placement = json.object('Placement');
  return {
    runtime: container && { $case: 'container', container },
    resources,
    restart: restart && restartFromApi(restart),
    placement: placement && unlessEmpty(Placement, placementFromApi(placement)),
    logDriver,
    networks: json.objects('Networks').map(attachmentConfigFromApi),
    forceUpdate: json.count('ForceUpdate'),
    resourceReferences: [],
    sidecars: sidecarsFromApi(json.objects('Sidecars')),
  };
}

function sidecarsFromApi(list: readonly JsonReader[]): TaskSpec['sidecars'] {
  checkLimit(CLUSTER_LIMITS.sidecars, 'TaskTemplate.Sidecars', list.length);
  return list.length > 0 ? { items: list.map(sidecarFromApi) } : undefined;
}

function sidecarFromApi(json: JsonReader): Complete<Sidecar> {
  const shared = ['Networks', 'Placement', 'RestartPolicy', 'Sidecars'].find((key) =>
    json.has(key),
  );
  if (shared) throw invalid(`a sidecar cannot have ${shared}: it shares those of its task`);
  return {
    name: json.string('Name'),
    ...containerFromApi(json),
    completion: completions.fromField(json, 'Completion', Completion.NEVER),
    awaitsMain: json.boolean('AwaitsMain'),
    awaits: json.strings('Awaits'),
  };
}

/** The fields that a task template and a sidecar have in common. */
function containerFromApi(json: JsonReader) {
  const container = json.object('ContainerSpec');
  const resources = json.object('Resources');
  const pids = resources?.object('Limits')?.integer('Pids') ?? 0;
  return {
    container: container && containerSpecFromApi(container, pids < 0 ? -1 : pids),
    resources: resources && unlessEmpty(ResourceRequirements, resourcesFromApi(resources)),
    logDriver: driverFromApi(json.object('LogDriver')),
  };
}

/** `{}` is what clients are shown of an absent object: sent back, it must not look like a change. */
function unlessEmpty<T>(
  type: { encode(message: T): { finish(): Uint8Array } },
  message: T,
): T | undefined {
  return type.encode(message).finish().length > 0 ? message : undefined;
}

export function attachmentConfigFromApi(json: JsonReader): Complete<NetworkAttachmentConfig> {
  return {
    target: json.string('Target'),
    aliases: json.strings('Aliases'),
    addresses: [],
    driverAttachmentOpts: json.stringMap('DriverOpts'),
  };
}

function checkRuntime(json: JsonReader): void {
  const runtime = json.string('Runtime');
  if (runtime === 'plugin' || json.has('PluginSpec')) {
    throw notImplemented('plugin services are not supported: the only runtime is "container"');
  }
  if (json.has('NetworkAttachmentSpec')) {
    throw invalid('invalid task spec: NetworkAttachmentSpec is not allowed in a service');
  }
  if (runtime !== '' && runtime !== 'container') {
    throw invalid(`unsupported runtime: wanted "container", found "${runtime}"`);
  }
}

function resourcesFromApi(json: JsonReader): Complete<ResourceRequirements> {
  const limits = json.object('Limits');
  const reservations = json.object('Reservations');
  return {
    limits: limits && amountsFromApi(limits),
    reservations: reservations && amountsFromApi(reservations),
    swapBytes: json.optionalInteger('SwapBytes'),
    memorySwappiness: json.optionalInteger('MemorySwappiness'),
  };
}

function amountsFromApi(json: JsonReader): Complete<Resources> {
  return {
    nanoCpus: json.integer('NanoCPUs'),
    memoryBytes: json.integer('MemoryBytes'),
    generic: genericResourcesFromApi(json.objects('GenericResources')),
  };
}

function restartFromApi(json: JsonReader): Complete<RestartPolicy> {
  return {
    condition: restartConditions.fromField(json, 'Condition', Condition.ANY),
    delay: durationFromApi(json, 'Delay'),
    maxAttempts: json.count('MaxAttempts'),
    window: durationFromApi(json, 'Window'),
  };
}

function placementFromApi(json: JsonReader): Complete<Placement> {
  return {
    constraints: json.strings('Constraints'),
    preferences: json.objects('Preferences').flatMap((item) => {
      const spread = item.object('Spread');
      if (!spread) return [];
      const spreadDescriptor = spread.string('SpreadDescriptor');
      return [{ preference: { $case: 'spread' as const, spread: { spreadDescriptor } } }];
    }),
    platforms: json.objects('Platforms').map((item) => ({
      architecture: item.string('Architecture'),
      os: item.string('OS'),
    })),
    maxReplicas: json.count('MaxReplicas'),
  };
}
