import type { ServiceObject, TaskObject } from '../../../common/docker/api-types.ts';
import { IMPORT_LIMITS } from '../../../common/limits/import.ts';
import { CliError } from '../../cli-error.ts';
import { filtersQuery } from '../../client.ts';
import type { Context } from '../../context.ts';
import { poll } from '../../poll.ts';
import { serviceFindings } from '../../service/findings.ts';
import { checkServing } from '../../service/serving.ts';
import { shouldServe, type Workload } from '../plan/workloads.ts';
import type { Session } from '../session.ts';

/** As in a stack's rollout. */
const STABILITY_MS = 3_000;

/** Docker's stacks have no start order, so a service may fail for as long as another is starting. */
export async function requireServing(
  { context }: Session,
  workloads: readonly Workload[],
): Promise<void> {
  const names = workloads.filter(shouldServe).map(({ name }) => name);
  if (names.length === 0) return;
  const deadline = performance.now() + IMPORT_LIMITS.start.max * 1000;
  let stable = { tasks: '', since: 0 };
  const failures = new Map<string, string>();
  let startingAt = performance.now();
  for await (const services of poll(() => readServices(context, names))) {
    const now = performance.now();
    const tasks = `${services.map(({ running }) => running)}`;
    if (tasks !== stable.tasks) stable = { tasks, since: now };
    const lacking = services.filter(
      ({ running, desired }) => running.length < Math.max(1, desired),
    );
    const [short] = lacking;
    if (!short && now - stable.since >= STABILITY_MS) {
      for (const { id } of services) await checkServing(context, id);
      return;
    }
    for (const { id, name } of lacking) {
      const findings = id ? await serviceFindings(context.api, id) : [];
      const fatal = findings.find(({ severity }) => severity === 'error');
      if (fatal) failures.set(name, `${fatal.summary}. ${fatal.advice}`);
      if (!failures.has(name)) startingAt = now;
    }
    if (short && now - startingAt > IMPORT_LIMITS.recovery.max * 1000)
      throw new CliError(`${short.name} is not serving: ${failures.get(short.name)}`);
    if (now > deadline)
      throw new CliError(
        `${short?.name ?? 'a service'} does not keep its tasks running: see "swarmctl why"`,
      );
  }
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
