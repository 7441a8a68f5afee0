import type { PlanServiceRequest, ServicePlan } from '../../../proto/gen/swarm/control.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { EndpointSpec, type ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { required } from '../../admission/required.ts';
import { byName } from '../../admission/stack/specs.ts';
import { serviceWarnings } from '../../admission/stored-problems.ts';
import type { ControlContext } from '../../admission/write.ts';
import { openedPortWarnings } from '../../model/networks/open-ports.ts';
import { begunHandovers } from '../../model/routes/handovers.ts';
import { isJob } from '../../model/specs/modes.ts';
import { withoutCredentials } from '../../model/specs/sidecars.ts';
import { nameOf } from '../../model/specs/specs.ts';
import type { ReadTx } from '../../store/types.ts';
import { writeCreation, writeUpdate } from '../../workloads/services/operations.ts';
import { releaseWarnings } from '../../workloads/services/release-warnings.ts';
import { replacedDataWarnings } from '../data/replaced-data.ts';
import { changeOf, replacesTasks } from './plan-service.ts';

/** Rehearses a service's creation or update in a draft. Throws what that request would throw. */
export async function planServiceWrite(
  context: ControlContext,
  request: PlanServiceRequest,
): Promise<ServicePlan> {
  const { store } = context;
  const { update } = request;
  // An empty write fails on a former leader, and waits until every proposal is visible.
  await store.update(() => {});
  const draft = store.draft();
  context.authorize?.(draft);
  const current = update && draft.get('service', update.serviceId);
  const planned = update
    ? writeUpdate(context, draft, update)
    : writeCreation(context, draft, required(request, 'create'));
  return {
    change: {
      ...changeOf('service', nameOf(planned.spec), current ? 'update' : 'create'),
      before: current && shown(draft, current),
      after: shown(draft, planned),
      taken: { routes: begunHandovers(current, planned) },
      restarts: current !== undefined && restarts(draft, current, planned),
    },
    warnings: [
      ...replacedDataWarnings(draft, current, planned),
      ...stateWarnings(current),
      ...(current && update ? releaseWarnings(current, planned, update) : []),
      ...serviceWarnings(draft, planned.spec),
      ...openedPortWarnings(draft, [current?.spec], 'service')(planned.spec),
    ],
  };
}

/** An empty endpoint, which some clients add to every update, is no change. */
function shown(tx: ReadTx, { spec }: Service): ServiceSpec {
  const endpoint = spec?.endpoint ?? EndpointSpec.fromPartial({});
  return withoutCredentials(byName(tx, { ...(spec as ServiceSpec), endpoint }));
}

function stateWarnings(current: Service | undefined): string[] {
  const name = nameOf(current?.spec);
  if (current?.stopped) return [`${name} is stopped: the change takes effect when it is started`];
  return current && isJob(current) && !current.cronStatus
    ? [`the update runs job ${name} again`]
    : [];
}

function restarts(tx: ReadTx, current: Service, planned: Service): boolean {
  if (current.stopped) return false;
  if (!isJob(current)) return replacesTasks(tx, current, planned.spec as ServiceSpec);
  return planned.jobStatus?.jobIteration?.index !== current.jobStatus?.jobIteration?.index;
}
