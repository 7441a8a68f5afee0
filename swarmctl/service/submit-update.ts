import { isDeepStrictEqual } from 'node:util';
import type { ServiceObject, ServiceSpec } from '../../common/api/docker/objects.ts';
import type { ServicePlan } from '../../common/api/stacks/stack.ts';
import { declaresManyWriters } from '../../common/data/volume-policy.ts';
import { retryStale } from '../client/retry-stale.ts';
import { confirm } from '../options/prompt.ts';
import type { Context } from '../output/context.ts';
import { printServicePlan } from './dry-run.ts';
import { requireSpecSupport } from './support.ts';
import { printWarnings, type Warned } from './warnings.ts';

interface UpdateRequest {
  readonly query?: Readonly<Record<string, string>>;
  readonly body: ServiceSpec;
  readonly headers?: Record<string, string>;
}

interface SubmitOptions {
  readonly dryRun?: boolean;
  readonly replicas?: number;
  /** The warnings that the caller has printed. */
  readonly warned?: readonly string[];
}

/**
 * Sends or plans an update of the service as it was `read`. A write by the autoscaler or a canary
 * in between is no conflict. Another spec is: a repeated rollback would restore a failed release.
 */
export async function submitUpdate(
  context: Context,
  read: ServiceObject,
  request: UpdateRequest,
  { dryRun, replicas, warned = [] }: SubmitOptions,
): Promise<void> {
  await requireSpecSupport(context, [request.body]);
  const path = `/services/${read.ID}`;
  if (!dryRun && maySplitData(context, read.Spec, request.body)) {
    const query = { version: read.Version.Index, ...request.query };
    await confirmWarnings(context, context.api.post(`${path}/plan`, { ...request, query }));
  }
  let current = read;
  const send = async () => {
    const Mode = read.AutoscaleStatus && replicas === undefined ? current.Spec.Mode : undefined;
    const rebased = {
      ...request,
      query: { version: current.Version.Index, ...request.query },
      body: { ...request.body, ...(Mode && { Mode }) },
    };
    if (dryRun) return printServicePlan(context, `${path}/plan`, rebased);
    const answer = await context.api.post<Warned | undefined>(`${path}/update`, rebased);
    printWarnings(context, {
      Warnings: answer?.Warnings?.filter((one) => !warned.includes(one)) ?? [],
    });
  };
  await retryStale(send, async () => {
    current = await context.api.get<ServiceObject>(path);
    return isDeepStrictEqual(writtenSpec(current), writtenSpec(read));
  });
}

function writtenSpec({ Spec, AutoscaleStatus }: ServiceObject): ServiceSpec {
  return AutoscaleStatus ? { ...Spec, Mode: {} } : Spec;
}

/** Whether a person is about to give a second replica to a service that writes to a one-writer volume. */
function maySplitData({ input }: Context, from: ServiceSpec, to: ServiceSpec): boolean {
  const replicas = ({ Mode }: ServiceSpec) => Mode?.Replicated?.Replicas ?? 0;
  if (!input.isTTY || replicas(from) > 1 || replicas(to) <= 1) return false;
  return (to.TaskTemplate.ContainerSpec?.Mounts ?? []).some(
    ({ Source, ReadOnly, VolumeOptions }) =>
      Source && !ReadOnly && !declaresManyWriters(VolumeOptions?.Labels),
  );
}

/** Asks if the plan has warnings: afterwards, clients would already be writing to separate copies. */
async function confirmWarnings(context: Context, plan: Promise<ServicePlan>): Promise<void> {
  // An older daemon has no plans, and the update itself reports any other error.
  const planned = await plan.catch(() => undefined);
  if (!planned?.Warnings.length) return;
  printWarnings(context, planned);
  await confirm(context, {}, 'Add the replicas anyway?');
}
