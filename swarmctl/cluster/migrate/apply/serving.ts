import type { ServiceObject, TaskObject } from '../../../../common/api/docker/objects.ts';
import type { Finding } from '../../../../common/api/health/findings.ts';
import { IMPORT_LIMITS } from '../../../../common/limits/import.ts';
import { CliError } from '../../../base/cli-error.ts';
import { filtersQuery } from '../../../client/client.ts';
import { poll } from '../../../client/poll.ts';
import type { Context } from '../../../output/context.ts';
import {
  fetchDiagnosis,
  LastingErrors,
  serviceFindings,
  stableAfterMs,
} from '../../../service/progress/findings.ts';
import { checkServing } from '../../../service/progress/serving.ts';
import { shouldServe, type Workload } from '../plan/workloads.ts';
import type { Session } from '../session.ts';

/** Docker's stacks have no start order, so a service may fail for as long as another is starting. */
export async function requireServing(
  { context }: Session,
  workloads: readonly Workload[],
): Promise<void> {
  const names = workloads.filter(shouldServe).map(({ name }) => name);
  if (names.length === 0) return;
  const deadline = performance.now() + IMPORT_LIMITS.start.max * 1000;
  let stable = { tasks: '', at: Infinity };
  const errors = new LastingErrors();
  const failures = new Map<string, Finding>();
  for await (const services of poll(() => readServices(context, names))) {
    const now = performance.now();
    const tasks = `${services.map(({ running }) => running)}`;
    const lacking = services.filter(
      ({ running, desired }) => running.length < Math.max(1, desired),
    );
    const [short] = lacking;
    if (tasks !== stable.tasks)
      stable = { tasks, at: short ? Infinity : now + (await stablePeriodMs(context, services)) };
    if (!short && now >= stable.at) {
      for (const { id } of services) await checkServing(context, id);
      return;
    }
    for (const { id, name } of lacking) {
      const findings = id ? await serviceFindings(context.api, id) : [];
      const error = findings.find(({ severity }) => severity === 'error');
      if (error) failures.set(name, error);
    }
    const causes = lacking.flatMap(({ name }) => failures.get(name) ?? []);
    const fatal = short && errors.observe(causes.length === lacking.length ? causes : [], now);
    if (fatal)
      throw new CliError(`${fatal.object.name} is not serving: ${fatal.summary}. ${fatal.advice}`);
    if (now > deadline)
      throw new CliError(
        `${short?.name ?? 'a service'} does not keep its tasks running: see "swarmctl why"`,
      );
  }
}

async function stablePeriodMs(
  { api }: Context,
  services: readonly { id: string }[],
): Promise<number> {
  let longest = 0;
  for (const { id } of services)
    longest = Math.max(longest, stableAfterMs(await fetchDiagnosis(api, 'service', id)));
  return longest;
}

async function readServices({ api }: Context, names: readonly string[]) {
  const services = await api.get<ServiceObject[]>('/services', { status: true });
  const tasks = await api.get<TaskObject[]>('/tasks', filtersQuery(['desired-state=running']));
  return names.map((name) => {
    const service = services.find(({ Spec }) => Spec.Name === name);
    if (!service) return { name, id: '', desired: 1, running: [] };
    if (service.Spec.Mode?.Replicated?.Replicas === 0)
      throw new CliError(`${name} has no replicas here: start it with "swarmctl service scale"`);
    const running = tasks.filter(
      ({ ServiceID, Status }) => ServiceID === service.ID && Status.State === 'running',
    );
    return {
      name,
      id: service.ID,
      desired: service.ServiceStatus?.DesiredTasks ?? 1,
      running: running.map(({ ID }) => ID).sort(),
    };
  });
}
