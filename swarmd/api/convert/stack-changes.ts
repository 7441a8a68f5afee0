import { isDeepStrictEqual } from 'node:util';
import { abbreviate } from '../../../common/abbreviate.ts';
import type * as Api from '../../../common/docker/api-stack.ts';
import type { ServiceSpec as ApiServiceSpec } from '../../../common/docker/api-types.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import type { StackChange, StackData, StackService } from '../../../proto/gen/swarm/stacks.ts';
import { serviceSpecToApi } from './service-spec.ts';

const VALUE_LENGTH = 200;
export const HIDDEN = '(hidden)';
/** Fields whose values may be credentials. */
const SENSITIVE =
  /^TaskTemplate\.(ContainerSpec\.Env|LogDriver\.Options|ContainerSpec\.Mounts\[.*\]\.VolumeOptions\.DriverConfig\.Options)\./s;
/** The fields that the orchestrator compares. */
const OF_TASKS = /^(TaskTemplate|EndpointSpec)\./;
const DURATION = /(Delay|Monitor|Window|Interval|Timeout|Period)$/;

export function stackChangeToApi({
  kind,
  name,
  action,
  restarts,
  before,
  after,
}: StackChange): Api.StackChange {
  return {
    Kind: kind as Api.StackChange['Kind'],
    Name: name,
    Action: action as Api.StackChange['Action'],
    ...(restarts ? { Restarts: true } : {}),
    ...(after ? { Fields: fieldChanges(before, after, restarts) } : {}),
  };
}

export function stackDataToApi(data: StackData): Api.StackData {
  const { service, slots, source, target, outcome, nodes, nodeCount, note } = data;
  return {
    Service: service,
    ...(slots.length > 0 ? { Slots: slots } : {}),
    ...(source ? { Source: source } : {}),
    ...(target ? { Target: target } : {}),
    Outcome: outcome as Api.DataOutcome,
    Nodes: nodes,
    NodeCount: nodeCount,
    ...(note ? { Note: note } : {}),
  };
}

/** Adds the specs of new services, which a dry run shows. A stored plan omits them, for its size. */
export function withNewSpecs(
  changes: readonly StackChange[],
  services: readonly StackService[],
): StackChange[] {
  const specs = new Map(services.map(({ spec }) => [spec?.annotations?.name, spec]));
  return changes.map((change) =>
    change.kind === 'service' && change.action === 'create'
      ? { ...change, after: specs.get(change.name) }
      : change,
  );
}

function fieldChanges(
  before: ServiceSpec | undefined,
  after: ServiceSpec,
  restarts: boolean,
): Api.FieldChange[] {
  const from = before ? fieldsOf(serviceSpecToApi(before)) : new Map<string, unknown>();
  const to = fieldsOf(serviceSpecToApi(after));
  const paths = [...new Set([...from.keys(), ...to.keys()])];
  return paths
    .filter((path) => !isDeepStrictEqual(from.get(path), to.get(path)))
    .map((path) => ({
      Path: path,
      ...(from.has(path) ? { From: display(path, from.get(path)) } : {}),
      ...(to.has(path) ? { To: display(path, to.get(path)) } : {}),
      ...(restarts && OF_TASKS.test(path) ? { Restarts: true } : {}),
    }));
}

/** The leaves of a spec, by path. */
export function fieldsOf(spec: ApiServiceSpec): Map<string, unknown> {
  const fields = new Map<string, unknown>();
  const visit = (path: string, value: unknown): void => {
    if (path === 'TaskTemplate.ContainerSpec.Env') {
      for (const entry of value as string[]) fields.set(`${path}.${entry.split('=', 1)[0]}`, entry);
    } else if (Array.isArray(value) && value.some(isObject)) {
      for (const [index, item] of value.entries())
        visit(`${path}[${identityOf(item) ?? index}]`, item);
    } else if (isObject(value)) {
      const entries = Object.entries(value);
      if (entries.length === 0 && path.startsWith('Mode.')) fields.set(path, value);
      for (const [key, field] of entries) visit(path ? `${path}.${key}` : key, field);
    } else if (value !== undefined) fields.set(path, value);
  };
  visit('', spec);
  return fields;
}

/** Mounts, networks, secrets and configs go by their target, so that an insertion shifts no other. */
function identityOf(item: { Target?: string; File?: { Name?: string } }): string | undefined {
  return item.Target ?? item.File?.Name;
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function display(path: string, value: unknown): string {
  if (SENSITIVE.test(path)) return HIDDEN;
  if (typeof value === 'number' && DURATION.test(path)) return `${value / 1e9}s`;
  return abbreviate(typeof value === 'string' ? value : JSON.stringify(value), VALUE_LENGTH);
}
