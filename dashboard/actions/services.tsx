// Actions on services and jobs. Each renders nothing where it does not apply or is not allowed.

import { useEffect } from 'preact/hooks';
import type { ServiceRow } from '../../common/api/dashboard.ts';
import type { ServiceObject, ServiceSpec } from '../../common/api/docker/objects.ts';
import type { ServicePlan } from '../../common/api/stacks/stack.ts';
import { incremented } from '../../common/formats/json/large-integer.ts';
import { fieldChanges } from '../../common/stacks/spec-changes.ts';
import { get, post } from '../api.ts';
import { previousSpecOf, withRange } from '../state/autoscale.ts';
import { plural } from '../state/format.ts';
import { Banner, ErrorMessage, Pending } from '../ui/basics.tsx';
import { useAllowed } from '../ui/context.ts';
import { FieldDiff } from '../ui/diff.tsx';
import { useRequest, useResource } from '../ui/requests.ts';
import { Action } from './action.tsx';

interface Props {
  readonly service: ServiceRow;
}

export function Scale({ service }: Props) {
  return service.autoscale ? <ScaleRange service={service} /> : <ScaleCount service={service} />;
}

/** The range is part of the policy, which an operator may not change. */
function ScaleRange({ service: { id, name, stack, desired, autoscale, isStopped } }: Props) {
  if (!useAllowed('deploy', stack) || isStopped) return null;
  const run = (form: FormData) =>
    update(id, (spec) => withRange(spec, Number(form.get('min')), Number(form.get('max'))));
  return (
    <Action label="Scale" target={name} run={run}>
      <p>
        It has {plural(desired, 'replica')} now. The autoscaler chooses the count within this range.
        {stack && ' The next deploy of the stack overwrites the range.'}
      </p>
      <label>
        Minimum
        <input name="min" type="number" min="0" required defaultValue={autoscale?.min} />
      </label>
      <label>
        Maximum
        <input name="max" type="number" min="1" required defaultValue={autoscale?.max} />
      </label>
    </Action>
  );
}

function ScaleCount({ service }: Props) {
  if (!useAllowed('operate', service.stack) || service.mode !== 'replicated' || service.isStopped)
    return null;
  const run = (form: FormData) => {
    const Replicas = Number(form.get('replicas'));
    return update(service.id, (spec) => ({ ...spec, Mode: { Replicated: { Replicas } } }));
  };
  return (
    <Action label="Scale" target={service.name} run={run}>
      <p>It has {plural(service.desired, 'replica')} now.</p>
      <label>
        Replicas
        <input name="replicas" type="number" min="0" required defaultValue={service.desired} />
      </label>
    </Action>
  );
}

export function Restart({ service }: Props) {
  if (!useAllowed('operate', service.stack) || service.mode.endsWith('job') || service.isStopped)
    return null;
  // It would restart the canary, and none of the old tasks.
  if (service.canary) return null;
  const run = () =>
    update(service.id, (spec) => {
      const ForceUpdate = incremented(spec.TaskTemplate.ForceUpdate ?? 0);
      return { ...spec, TaskTemplate: { ...spec.TaskTemplate, ForceUpdate } };
    });
  return (
    <Action label="Restart" target={service.name} run={run}>
      <p>A rolling update replaces every task, as the service's update policy says.</p>
    </Action>
  );
}

/** Only a stack's services can be stopped. */
export function StopOrStart({ service: { id, name, stack, mode, isStopped } }: Props) {
  if (!useAllowed('operate', stack) || !stack) return null;
  if (isStopped) {
    return (
      <Action label="Start" target={name} run={() => post(`/services/${id}/start`)}>
        <p>It runs again with its current settings and data.</p>
      </Action>
    );
  }
  return mode.endsWith('job') ? null : (
    <Action label="Stop" target={name} run={() => post(`/services/${id}/stop`)}>
      <p>Its tasks end, and its settings and volumes stay. The next deploy starts it again.</p>
    </Action>
  );
}

export function Promote({ service: { id, name, stack, canary } }: Props) {
  if (!useAllowed('operate', stack) || !canary) return null;
  const run = async () => {
    const { CanaryStatus } = await get<ServiceObject>(`/services/${id}`);
    if (CanaryStatus?.ID !== canary.id)
      throw new Error('Another release has replaced this canary. Cancel, and review it again.');
    await post(`/services/${id}/promote`);
  };
  return (
    <Action label="Promote" target={name} run={run}>
      <p>A rolling update replaces the old tasks with the new version.</p>
      {!canary.awaitsPromotion && <p>The remaining steps are skipped, and are not judged.</p>}
    </Action>
  );
}

export function RollBack({ service }: Props) {
  const isOffered = service.canRollBack && !service.mode.endsWith('job');
  if (!useAllowed('operate', service.stack) || !isOffered) return null;
  const path = `/services/${service.id}`;
  const run = async (form: FormData) => {
    const current = await get<ServiceObject>(path);
    const { Spec, Version } = current;
    // A rollback after someone else's update would undo that update instead.
    if (form.get('changes') !== JSON.stringify(fieldChanges(Spec, previousSpecOf(current)))) {
      throw new Error('The service changed after the preview. Cancel, and review it again.');
    }
    await post(`${path}/update?version=${Version.Index}&rollback=previous`, Spec);
  };
  return (
    <Action label="Roll back" target={service.name} run={run}>
      <RollbackPreview path={path} />
    </Action>
  );
}

function RollbackPreview({ path }: { path: string }) {
  const { value, error } = useResource<ServiceObject>(path);
  const plan = useRequest<ServicePlan>();
  useEffect(() => {
    if (value)
      plan.start(() =>
        post(`${path}/plan?version=${value.Version.Index}&rollback=previous`, value.Spec),
      );
  }, [value]);
  if (!value) return <Pending error={error} />;
  const fields = fieldChanges(value.Spec, previousSpecOf(value));
  return (
    <>
      <p>The service returns to its previous spec.</p>
      <FieldDiff fields={fields} />
      {plan.value?.Warnings.map((warning) => (
        <Banner key={warning} tone="warn">
          {warning}
        </Banner>
      ))}
      <ErrorMessage error={plan.error} />
      <input type="hidden" name="changes" value={JSON.stringify(fields)} />
    </>
  );
}

export function RunNow({ service }: Props) {
  if (!useAllowed('operate', service.stack) || !service.mode.endsWith('job') || service.isStopped)
    return null;
  return (
    <Action label="Run now" target={service.name} run={() => post(`/jobs/${service.id}/run`)}>
      <p>This starts one run of the job.</p>
    </Action>
  );
}

async function update(id: string, change: (spec: ServiceSpec) => ServiceSpec): Promise<void> {
  const { Spec, Version } = await get<ServiceObject>(`/services/${id}`);
  await post(`/services/${id}/update?version=${Version.Index}`, change(Spec));
}
