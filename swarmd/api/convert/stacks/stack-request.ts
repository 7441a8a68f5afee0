import { FILE_NOT_STORED, fileDigest } from '../../../../common/api/stacks/file-digests.ts';
import { conflict, invalid } from '../../../../common/base/errors.ts';
import { decodeAuthHeader } from '../../../../common/docker/images/registry-auth.ts';
import type { JsonReader } from '../../../../common/formats/json/reader.ts';
import { CLUSTER_LIMITS } from '../../../../common/limits/cluster.ts';
import { REQUEST_LIMITS } from '../../../../common/limits/http.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';
import { mapContainers } from '../../../../manager/index.ts';
import type {
  DeployStackRequest,
  RollbackStackRequest,
  StackOptions,
  StackSchedule,
} from '../../../../proto/gen/swarm/control.ts';
import type { NetworkSpec, PullOptions } from '../../../../proto/gen/swarm/specs.ts';
import {
  StackDependency_Condition as Condition,
  type StackService,
} from '../../../../proto/gen/swarm/stacks.ts';
import { checkIpam } from '../check-ipam.ts';
import { words } from '../common.ts';
import { familiesFromApi, networkSpecFromApi } from '../network.ts';
import { configSpecFromApi, secretSpecFromApi } from '../secret.ts';
import { containerSpecFromApi } from '../services/container-spec-from-api.ts';
import { checkPortCount, serviceSpecFromApi } from '../services/service-spec.ts';

const conditions = words({
  started: Condition.STARTED,
  healthy: Condition.HEALTHY,
  completed: Condition.COMPLETED,
});

export function hasDataDigests(json: JsonReader): boolean {
  const spec = json.object('Spec');
  return ['Secrets', 'Configs'].some((key) =>
    spec?.objects(key).some((one) => one.has('DataDigest')),
  );
}

/** Decodes the whole request, yielding after each object. Takes the data of digests out of `stored`. */
export function* deployRequestFromApi(
  name: string,
  json: JsonReader,
  stored = new Map<string, Buffer>(),
): Generator<void, DeployStackRequest, void> {
  const spec = json.object('Spec');
  if (!spec) throw invalid('a deploy requires a Spec');
  const schedule = json.object('Schedule');
  if (schedule && !json.boolean('DryRun')) throw invalid('Schedule requires DryRun');
  function* each<T>(
    items: readonly JsonReader[],
    convert: (item: JsonReader) => T,
  ): Generator<void, T[], void> {
    const converted: T[] = [];
    for (const item of items) {
      converted.push(convert(item));
      yield;
    }
    return converted;
  }
  const dataOf = (kind: 'secret' | 'config', file: JsonReader) => {
    const [digest, fileName] = [file.string('DataDigest'), file.string('Name')];
    if (!digest) return undefined;
    const data = stored.get(digest);
    // Once only, or a small request could expand without bound.
    stored.delete(digest);
    if (data && fileDigest(kind, fileName, data) === digest) return { data };
    throw conflict(`${kind} ${fileName}: ${FILE_NOT_STORED}`, 'Send its Data.');
  };
  return {
    name,
    options: optionsFromApi(json),
    model: {
      services: yield* each(spec.objects('Services'), serviceFromApi),
      networks: yield* each(spec.objects('Networks'), networkFromApi),
      secrets: yield* each(spec.objects('Secrets'), (file) => ({
        ...secretSpecFromApi(file),
        ...dataOf('secret', file),
      })),
      configs: yield* each(spec.objects('Configs'), (file) => ({
        ...configSpecFromApi(file),
        ...dataOf('config', file),
      })),
    },
    only: json.strings('Only'),
    keep: json.strings('Keep'),
    externalVolumes: json.strings('ExternalVolumes'),
    prune: json.boolean('Prune'),
    rollbackOnFailure: json.boolean('RollbackOnFailure'),
    force: json.boolean('Force'),
    ...(json.boolean('TakeRoutes') && { takesRoutes: true }),
    ...(json.boolean('SkipResponseCheck') && { skipsResponseCheck: true }),
    ...(schedule && { schedule: scheduleFromApi(schedule) }),
  };
}

export function rollbackRequestFromApi(
  name: string,
  json: JsonReader | undefined,
): RollbackStackRequest {
  return {
    name,
    options: json && optionsFromApi(json),
    revision: json?.optionalCount('Revision'),
    ...(json?.boolean('RestoreAccess') && { restoresAccess: true }),
  };
}

function scheduleFromApi(json: JsonReader): StackSchedule {
  const [homes, labels] = [json.map('Homes'), json.map('NodeLabels')];
  return {
    homes: homes.names.map((service) => ({ service, nodeIds: homes.strings(service) })),
    nodeLabels: labels.names.map((nodeId) => ({ nodeId, labels: labels.stringMap(nodeId) })),
  };
}

function optionsFromApi(json: JsonReader): StackOptions {
  const timeoutSeconds = Math.ceil(json.number('Timeout'));
  if (timeoutSeconds < 0) json.fail('Timeout', 'a positive number of seconds');
  checkLimit(CLUSTER_LIMITS.stackTimeout, 'Timeout', timeoutSeconds);
  return {
    dryRun: json.boolean('DryRun'),
    baseRevision: json.optionalCount('BaseRevision'),
    timeoutSeconds,
  };
}

function serviceFromApi(json: JsonReader): StackService {
  const key = json.string('Key');
  const spec = json.object('Spec');
  if (!spec) throw invalid(`service ${key} has no Spec`);
  checkPortCount(spec);
  const ofSidecars = new Map(Object.entries(json.stringMap('SidecarRegistryAuth')));
  const converted = mapContainers(serviceSpecFromApi(spec), (_, sidecar) => ({
    pullOptions: pullOptionsOf(sidecar ? ofSidecars.get(sidecar) : json.string('RegistryAuth')),
  }));
  const literal = json.strings('LiteralLabels');
  const hasReplicas =
    spec.object('Mode')?.object('Replicated')?.optionalCount('Replicas') !== undefined;
  return {
    key,
    spec: converted,
    keepsReplicas: converted.mode?.$case === 'replicated' && !hasReplicas,
    dependsOn: json.objects('DependsOn').map((dependency) => ({
      key: dependency.string('Key'),
      condition: conditions.fromField(dependency, 'Condition', Condition.STARTED),
      isOptional: dependency.boolean('Optional'),
      restarts: dependency.boolean('Restart'),
    })),
    ...(json.boolean('OnDemand') && { isOnDemand: true }),
    ...(literal.length > 0 && { literalLabels: { ids: literal } }),
    preStart: json.objects('PreStart').map((step) => containerSpecFromApi(step, 0)),
  };
}

function pullOptionsOf(registryAuth: string | undefined): PullOptions | undefined {
  if (!registryAuth) return undefined;
  checkLimit(REQUEST_LIMITS.registryAuth, 'RegistryAuth', registryAuth.length);
  if (!decodeAuthHeader(registryAuth, 'RegistryAuth')) {
    throw invalid('invalid RegistryAuth: expected a base64-encoded JSON object');
  }
  return { registryAuth };
}

function networkFromApi(json: JsonReader): NetworkSpec {
  const spec = networkSpecFromApi(json);
  if (spec.configFrom) {
    throw invalid(`network ${json.string('Name')}: a stack's network cannot have ConfigFrom`);
  }
  const ipamDriver = spec.ipam?.driver?.name || 'default';
  if (ipamDriver !== 'default') {
    throw invalid(`network ${json.string('Name')}: IPAM driver "${ipamDriver}" is not supported`);
  }
  checkIpam(spec.ipam?.configs ?? [], familiesFromApi(json));
  const { name, options = {} } = spec.driverConfig ?? {};
  return { ...spec, driverConfig: { name: name || 'overlay', options } };
}
