import { IMPORT_LIMITS } from '../../../../common/limits/import.ts';
import { CliError } from '../../../base/cli-error.ts';
import { poll } from '../../../client/poll.ts';
import { describeCause, OutcomeFollower } from '../../../service/progress/outcome.ts';
import { printServingWarnings } from '../../../service/progress/serving.ts';
import { specAtTarget } from '../plan/objects.ts';
import { shouldServe, type Workload } from '../plan/workloads.ts';
import type { Session } from '../session.ts';

/** Docker's stacks have no start order, so a service may fail for as long as another is starting. */
export async function requireServing(
  { context, target }: Session,
  workloads: readonly Workload[],
): Promise<void> {
  const isSidecar = (one: Workload) =>
    specAtTarget({ target }, one) && !target.services.some(({ Spec }) => Spec.Name === one.name);
  const names = workloads
    .filter((one) => shouldServe(one) && !isSidecar(one))
    .map(({ name }) => name);
  if (names.length === 0) return;
  const deadline = performance.now() + IMPORT_LIMITS.start.max * 1000;
  const follower = new OutcomeFollower(context.api, { release: true, since: 'now' });
  const failed = new Set<string>();
  for await (const all of poll(() => follower.next())) {
    const outcomes = all.filter(({ name }) => names.includes(name));
    const idle = outcomes.find(({ reason }) => reason === 'idle');
    if (idle)
      throw new CliError(
        `${idle.name} has no replicas here: start it with "swarmctl service scale"`,
      );
    // A stack's rollout may have yet to create a service.
    const open = names.filter(
      (name) => !outcomes.some((one) => one.name === name && one.state === 'succeeded'),
    );
    if (open.length === 0) {
      for (const outcome of outcomes) printServingWarnings(context, outcome);
      return;
    }
    for (const { name, state } of outcomes) if (state === 'failed') failed.add(name);
    if (open.some((name) => !failed.has(name))) follower.renewGrace();
    else {
      const fatal = outcomes.find(({ isFinal }) => isFinal);
      if (fatal) throw new CliError(`${fatal.name} is not serving: ${describeCause(fatal)}`);
    }
    if (performance.now() > deadline)
      throw new CliError(`${open[0]} does not keep its tasks running: see "swarmctl why"`);
  }
}
