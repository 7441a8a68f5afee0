import type { FileDigests } from '../../../../common/api/stacks/file-digests.ts';
import type * as Api from '../../../../common/api/stacks/stack.ts';
import { TimeSlices } from '../../../../common/async/time-slices.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import {
  contentOf,
  findStack,
  handoverDetails,
  type ReadTx,
  sharedObjectWarnings,
  stackNames,
  stackVolumes,
  storedData,
} from '../../../../manager/index.ts';
import type { StackPlanResponse } from '../../../../proto/gen/swarm/control.ts';
import {
  StackRevision_State as RevisionState,
  type StackChange,
} from '../../../../proto/gen/swarm/stacks.ts';
import { redactRevisionSpec } from '../../access/redact.ts';
import {
  checkUnreportedVolumes,
  deployedWorkloads,
  restoredWorkloads,
} from '../../access/unreported-volumes.ts';
import { annotate } from '../../audit/annotations.ts';
import type { ApiComponents, RouteGroup } from '../../components.ts';
import { controlFor } from '../../control.ts';
import {
  replacedDataToApi,
  stackChangeToApi,
  stackDataToApi,
  withNewSpecs,
} from '../../convert/stacks/stack-changes.ts';
import {
  deployRequestFromApi,
  hasDataDigests,
  rollbackRequestFromApi,
} from '../../convert/stacks/stack-request.ts';
import { changesBetween, revisionSpecToApi } from '../../convert/stacks/stack-revision.ts';
import { requireManager } from '../../guards.ts';
import { readJson, readOptionalJson } from '../../http/json-body.ts';
import type { ByName } from '../../http/params.ts';
import { Query } from '../../http/query.ts';
import { responseFilter } from '../../http/response-filter.ts';
import { clientSignal, streamReply } from '../../http/stream-reply.ts';
import { readStack, stackGone, watchStack } from './watch.ts';

/** Not of Docker's API, where a stack is only a label. */
export const stackRoutes: RouteGroup = (app, components) => {
  const { node } = components;

  app.get('/stacks', async (): Promise<Api.StackObject[]> => {
    const manager = requireManager(node);
    const slices = new TimeSlices(components, 'api: stacks');
    const stacks: Api.StackObject[] = [];
    for (const name of await manager.read(stackNames)) {
      const status = await readStack({ ...components, manager }, name, slices);
      if (status) stacks.push(status.object);
    }
    return stacks;
  });

  app.get<ByName>('/stacks/:name', async (request, reply) => {
    const { name } = request.params;
    const source = { ...components, manager: requireManager(node) };
    const watches = new Query(request).flag('watch');
    await source.manager.read(() => undefined);
    const status = await readStack(source, name);
    if (!status) throw stackNotFound(name);
    if (!watches) return status.object;
    const lines = watchStack(source, name, clientSignal(reply), responseFilter(request));
    return streamReply(reply, 'application/json', lines);
  });

  app.get<ByName>('/stacks/:name/revisions', async ({ params: { name } }) => {
    const history = await requireManager(node).read((tx) => {
      const stack = findStack(tx, name);
      if (!stack && tx.find('service', { stack: name }).length === 0) throw stackNotFound(name);
      return (stack?.revisions ?? []).map((revision) => ({
        ...revision,
        changes: contentOf(tx, revision).changes,
      }));
    });
    const revisions: Api.StackRevision[] = [];
    for (const { number, createdAt, state, message, rollbackOf, changes } of history) {
      revisions.push({
        Revision: number,
        CreatedAt: createdAt?.toISOString() ?? '',
        State: RevisionState[state].toLowerCase() as Api.StackRevision['State'],
        ...(message ? { Message: message } : {}),
        ...(rollbackOf ? { RollbackOf: rollbackOf } : {}),
        Changes: await changesToApi(components, changes),
      });
    }
    return revisions;
  });

  app.get<ByName>('/stacks/:name/spec', async (request): Promise<Api.RevisionSpec> => {
    const manager = requireManager(node);
    const query = new Query(request);
    const { number, content } = await manager.read((tx) =>
      revisionOf(tx, request.params.name, query.string('revision')),
    );
    const idOf = (name: string) => manager.readLocal((tx) => tx.find('service', { name })[0]?.id);
    const steps = revisionSpecToApi(number, content, idOf);
    const spec = await new TimeSlices(components, 'api: stacks').run(steps);
    return query.flag('hideValues') ? redactRevisionSpec(spec) : spec;
  });

  app.get<ByName>('/stacks/:name/changes', async (request): Promise<Api.StackChange[]> => {
    const { name } = request.params;
    const query = new Query(request);
    const steps = await requireManager(node).read((tx) => {
      const to = revisionOf(tx, name, query.string('to'));
      const from = query.string('from');
      const earlier = from ? revisionOf(tx, name, from).content : contentOf(tx, to.previous);
      return changesBetween(earlier, to.content);
    });
    return new TimeSlices(components, 'api: stacks').run(steps);
  });

  const dataOf = async (stack: string) => {
    const steps = await requireManager(node).read((tx) => storedData(tx, stack));
    return new TimeSlices(components, 'api: stacks').run(steps);
  };

  app.post<ByName>('/stacks/:name/files', async (request): Promise<FileDigests> => {
    const asked = (await readJson(request)).strings('Digests');
    const stored = await dataOf(request.params.name);
    return { Digests: asked.filter((digest) => stored.has(digest)) };
  });

  app.post<ByName>('/stacks/:name/deploy', async (request) => {
    const control = controlFor(requireManager(node), request);
    const json = await readJson(request);
    const stored = hasDataDigests(json) ? await dataOf(request.params.name) : undefined;
    const steps = deployRequestFromApi(request.params.name, json, stored);
    const slices = new TimeSlices(components, 'api: stacks');
    const decoded = await slices.run(steps);
    await checkUnreportedVolumes(request, `deploy stack ${decoded.name}`, () =>
      deployedWorkloads(decoded),
    );
    const plan = await control.deployStack(decoded);
    const taken = plan.changes.flatMap((change) => change.taken?.routes ?? []);
    if (taken.length > 0) annotate(request, { Detail: handoverDetails(taken).join(', ') });
    if (!decoded.options?.dryRun) return planToApi(components, plan);
    const changes = withNewSpecs(plan.changes, decoded.model?.services ?? []);
    return planToApi(components, { ...plan, changes });
  });

  app.post<ByName>('/stacks/:name/rollback', async (request) => {
    const control = controlFor(requireManager(node), request);
    const decoded = rollbackRequestFromApi(request.params.name, await readOptionalJson(request));
    await checkUnreportedVolumes(request, `roll back stack ${decoded.name}`, (tx) =>
      restoredWorkloads(tx, decoded),
    );
    const { checkRollbackImages } = await import('./rollback-images.ts');
    const warnings = await checkRollbackImages(components, request, decoded);
    const plan = await control.rollbackStack(decoded);
    return planToApi(components, { ...plan, warnings: [...plan.warnings, ...warnings] });
  });

  app.delete<ByName>('/stacks/:name', async (request, reply): Promise<Api.StackRemoval> => {
    const { name } = request.params;
    const manager = requireManager(node);
    const detaches = new Query(request).flag('detach');
    const warnings = await manager.read((tx) => sharedObjectWarnings(tx, name));
    const steps = await manager.read((tx) => stackVolumes(tx, name));
    const kept = await new TimeSlices(components, 'api: stacks').run(steps);
    await controlFor(manager, request).removeStack({ name });
    if (!detaches) await stackGone({ ...components, manager }, name, clientSignal(reply));
    return { Warnings: warnings, ...(kept.length > 0 ? { KeptVolumes: kept } : {}) };
  });
};

async function planToApi(
  components: ApiComponents,
  plan: StackPlanResponse,
): Promise<Api.StackPlan> {
  return {
    BaseRevision: plan.baseRevision,
    Revision: plan.revision,
    ...(plan.rollbackOf ? { RollbackOf: plan.rollbackOf } : {}),
    Changes: await changesToApi(components, plan.changes),
    ...(plan.data.length > 0 ? { Data: plan.data.map(stackDataToApi) } : {}),
    ...(plan.schedule && {
      Unschedulable: plan.schedule.unschedulable.map(({ service, reason }) => ({
        Service: service,
        Reason: reason,
      })),
    }),
    ...replacedDataToApi(plan.replaced),
    Warnings: plan.warnings,
  };
}

async function changesToApi(
  components: ApiComponents,
  changes: readonly StackChange[],
): Promise<Api.StackChange[]> {
  const slices = new TimeSlices(components, 'api: stacks');
  const converted: Api.StackChange[] = [];
  for (const change of changes) {
    converted.push(stackChangeToApi(change));
    if (slices.isUsedUp) await slices.next();
  }
  return converted;
}

/** The latest revision if `wanted` is empty. */
function revisionOf(tx: ReadTx, name: string, wanted: string) {
  const stack = findStack(tx, name);
  if (!stack && tx.find('service', { stack: name }).length === 0) throw stackNotFound(name);
  const revisions = stack?.revisions ?? [];
  const index = revisions.findLastIndex(({ number }) => !wanted || `${number}` === wanted);
  const revision = revisions[index];
  if (!revision) {
    throw new SwarmError('SWM_NOT_FOUND', `stack ${name} has no revision ${wanted}`.trim(), {
      hint: `List its revisions with "swarmctl stack history ${name}".`,
    });
  }
  const content = contentOf(tx, revision);
  return { number: revision.number, content, previous: revisions[index - 1] };
}

function stackNotFound(name: string): SwarmError {
  return new SwarmError('SWM_NOT_FOUND', `stack ${name} not found`);
}
