import type * as Api from '../../../common/api/workloads/service-policies.ts';
import { isCanaryActive } from '../../../common/api/workloads/service-policies.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { autoscaleStatusToApi, canaryStatusToApi } from '../convert/services/service-policies.ts';
import type { ApiEvent } from './event-hub.ts';

type Attributes = Record<string, string>;

/** An event for each decision of the autoscaler, and for each verdict and phase of a canary. */
export function servicePolicyEvents(old: Service, service: Service, now: number): ApiEvent[] {
  const event =
    (action: string) =>
    (attributes: Attributes): ApiEvent => ({
      type: 'service',
      action,
      id: service.id,
      attributes: { name: service.spec?.annotations?.name ?? '', ...attributes },
      scope: 'swarm',
      timeMs: service.meta?.updatedAt?.getTime() ?? now,
    });
  return [
    ...scaleChanges(old, service).map(event('autoscale')),
    ...canaryChanges(old, service).map(event('canary')),
  ];
}

function scaleChanges(old: Service, service: Service): Attributes[] {
  const [before, after] = [old, service].map(autoscaleStatusToApi);
  if (!after) return [];
  const known = new Set(before?.Decisions.map(({ At }) => At));
  const decisions = after.Decisions.filter(({ At }) => !known.has(At)).map(decisionAttributes);
  if (before?.Limit?.Cause === after.Limit?.Cause) return decisions;
  return [
    ...decisions,
    after.Limit ? { limit: after.Limit.Cause, reason: after.Limit.Message } : { limit: 'none' },
  ];
}

function decisionAttributes({ From, To, Reason, Demands }: Api.ScaleDecision): Attributes {
  const demands = Demands.flatMap(({ Metric, Value, Target }) => [
    [Metric, decimal(Value)],
    [`${Metric}.target`, decimal(Target)],
  ]);
  return {
    'replicas.old': `${From}`,
    'replicas.new': `${To}`,
    reason: Reason,
    ...Object.fromEntries(demands),
  };
}

function canaryChanges(old: Service, service: Service): Attributes[] {
  const [before, after] = [old, service].map(
    ({ canaryStatus }) => canaryStatus && canaryStatusToApi(canaryStatus),
  );
  if (!after) return [];
  const known = before?.ID === after.ID ? before : undefined;
  const changes = after.Results.map((result, step) => ({
    ...stepAttributes(after, step),
    ...verdictAttributes(result),
  })).slice(known?.Results.length);
  // One commit can end a canary and start its successor.
  if (before && !known && isCanaryActive(before))
    changes.unshift(
      phaseAttributes({
        ...before,
        Phase: 'cancelled',
        Share: 0,
        Message: 'replaced by another update',
      }),
    );
  if (known?.Phase !== after.Phase || known.Step !== after.Step)
    changes.push(phaseAttributes(after));
  return changes;
}

function stepAttributes({ ID, Steps }: Api.CanaryStatus, step: number): Attributes {
  return { 'canary.id': ID, step: `${Math.min(step + 1, Steps.length)}`, steps: `${Steps.length}` };
}

function phaseAttributes(status: Api.CanaryStatus): Attributes {
  return {
    ...stepAttributes(status, status.Step),
    phase: status.Phase,
    message: status.Message,
    share: `${status.Share}`,
  };
}

function verdictAttributes({
  Share,
  Verdict,
  Reason,
  Stable,
  Canary,
}: Api.CanaryComparison): Attributes {
  return {
    share: `${Share}`,
    verdict: Verdict,
    reason: Reason,
    ...figureAttributes('old', Stable),
    ...figureAttributes('new', Canary),
  };
}

function figureAttributes(version: string, figures: Api.VersionFigures): Attributes {
  return Object.fromEntries(
    Object.entries(figures).map(([key, value]) => [
      `${key.replace(/Ms$/, '_ms').toLowerCase()}.${version}`,
      decimal(value),
    ]),
  );
}

function decimal(value: number): string {
  return `${Number(value.toFixed(2))}`;
}
