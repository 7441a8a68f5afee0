import type * as Api from '../../../../common/api/stacks/stack.ts';
import { POLICY_FIELD, ROUTE_FIELD, STATE_FIELD } from '../../../../common/api/stacks/stack.ts';
import { abbreviate } from '../../../../common/base/abbreviate.ts';
import { compact } from '../../../../common/base/compact.ts';
import {
  HOOK_LABELS,
  onlyPolicyLabels,
  POLICY_LABEL_PREFIX,
} from '../../../../common/data/backups/policy-labels.ts';
import { routeTexts } from '../../../../common/edge/routes/label.ts';
import { ROUTES_LABEL } from '../../../../common/edge/routes/route.ts';
import { fieldChanges } from '../../../../common/stacks/spec-changes.ts';
import { HIDDEN } from '../../../../common/workloads/hidden-values.ts';
import { mountsIn, withoutPolicies } from '../../../../manager/index.ts';
import type { ServiceSpec } from '../../../../proto/gen/swarm/specs.ts';
import type {
  ReplacedData,
  StackChange,
  StackData,
  StackService,
} from '../../../../proto/gen/swarm/stacks.ts';
import { withDefaults } from '../services/service-defaults.ts';
import { serviceSpecToApi } from '../services/service-spec.ts';

const VALUE_LENGTH = 200;
/** The fields that the orchestrator compares. */
const OF_TASKS = /^(TaskTemplate|EndpointSpec)\./;

export function stackChangeToApi({
  kind,
  name,
  action,
  restarts,
  before,
  after,
  starts,
  taken,
}: StackChange): Api.StackChange {
  const state = starts ? [{ Path: STATE_FIELD, From: 'stopped', To: 'running' }] : [];
  return {
    Kind: kind as Api.StackChange['Kind'],
    Name: name,
    Action: action as Api.StackChange['Action'],
    ...(restarts ? { Restarts: true } : {}),
    ...(after
      ? {
          Fields: [
            ...state,
            ...specChanges(before, after, restarts),
            ...routeChanges(before, after),
            ...(taken?.routes ?? []).map(({ route, holder }) => ({
              Path: `${ROUTE_FIELD}[${route}].Service`,
              From: holder,
              To: name,
            })),
            ...policyChanges(before, after),
          ],
        }
      : starts && { Fields: state }),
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

export function replacedDataToApi(
  replaced: readonly ReplacedData[],
): Pick<Api.StackPlan, 'ReplacedData'> {
  const entries = replaced.map(({ service, target, source, message }) => ({
    Service: service,
    Target: target,
    Source: source,
    Message: message,
  }));
  return entries.length > 0 ? { ReplacedData: entries } : {};
}

/** Adds the specs of new services, which a dry run shows. A stored plan omits them, for its size. */
export function withNewSpecs(
  changes: readonly StackChange[],
  services: readonly StackService[],
): StackChange[] {
  const specs = new Map(services.map(({ spec }) => [spec?.annotations?.name, spec]));
  return changes.map((change) =>
    change.kind === 'service' && change.action === 'create'
      ? { ...change, before: undefined, after: specs.get(change.name) }
      : change,
  );
}

function specChanges(
  before: ServiceSpec | undefined,
  after: ServiceSpec,
  restarts: boolean,
): Api.FieldChange[] {
  const from = before ? serviceSpecToApi(withoutPolicies(before)) : {};
  const to = serviceSpecToApi(withoutPolicies(after));
  const fields = fieldChanges(from, to).filter(({ Path }) => Path !== `Labels.${ROUTES_LABEL}`);
  return fields.map(({ Path, From, To, Unchanged }) =>
    compact({
      Path,
      From: From && short(From),
      To: To && short(To),
      Restarts: (restarts && OF_TASKS.test(Path)) || undefined,
      Default:
        /^\w+Config\.Order$/.test(Path) && !(From && To)
          ? defaultOrder(To ? before : after)
          : undefined,
      Unchanged:
        Unchanged &&
        Object.fromEntries(Object.entries(Unchanged).map(([key, value]) => [key, short(value)])),
    }),
  );
}

function routeChanges(
  before: ServiceSpec | undefined,
  after: ServiceSpec | undefined,
): Api.FieldChange[] {
  const from = routeTexts(before?.annotations?.labels);
  const to = routeTexts(after?.annotations?.labels);
  return [...new Set([...from.keys(), ...to.keys()])]
    .filter((name) => from.get(name) !== to.get(name))
    .map((name) =>
      compact({ Path: `${ROUTE_FIELD}[${name}]`, From: from.get(name), To: to.get(name) }),
    );
}

function policyChanges(before: ServiceSpec | undefined, after: ServiceSpec): Api.FieldChange[] {
  const [from, to] = [policySettings(before), policySettings(after)];
  return [...new Set([...from.keys(), ...to.keys()])]
    .filter((path) => from.get(path)?.value !== to.get(path)?.value)
    .map((Path) => compact({ Path, From: from.get(Path)?.shown, To: to.get(Path)?.shown }));
}

function policySettings(
  spec: ServiceSpec | undefined,
): Map<string, { value: string; shown: string }> {
  return new Map(
    mountsIn(spec?.task).flatMap(({ source, target, volumeOptions }) =>
      Object.entries(onlyPolicyLabels(volumeOptions?.labels)).map(
        ([key, value]) =>
          [
            `${POLICY_FIELD}[${source || target}].${key.slice(POLICY_LABEL_PREFIX.length)}`,
            { value, shown: HOOK_LABELS.includes(key) ? HIDDEN : value },
          ] as const,
      ),
    ),
  );
}

function defaultOrder(spec: ServiceSpec | undefined): string | undefined {
  return spec && serviceSpecToApi(withDefaults({ ...spec, update: undefined })).UpdateConfig?.Order;
}

function short(value: string): string {
  return abbreviate(value, VALUE_LENGTH);
}
