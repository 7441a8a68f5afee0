import { ControlPlane } from '../control-plane.ts';
import { shrink } from '../data-model/shrink.ts';
import type { RunInit, RunResult } from '../run.ts';
import { Trace } from '../world/trace.ts';
import { drawScenario } from './generator.ts';
import { ReleaseViolation, ScenarioRun } from './scenario-run.ts';
import { describe, type Scenario } from './steps.ts';

const NODES = 2;
const SHRINK_ATTEMPTS = 30;

/** A failure is named after its check, and its message lists the steps that were performed. */
export async function simulate(
  { seed, setup, steps }: Scenario,
  print?: RunInit['print'],
): Promise<RunResult> {
  const trace = new Trace(print);
  const plane = await ControlPlane.start(NODES, seed);
  const startedAt = plane.clock.now();
  const run = new ScenarioRun(plane, trace);
  const failure = await run
    .run(setup, steps)
    .finally(() => plane.stop())
    .then(
      () => undefined,
      (error: Error) => withHistory(error, [describe(setup), ...run.history]),
    );
  return {
    seed,
    hash: trace.hash,
    virtualMs: plane.clock.now() - startedAt,
    events: trace.lines,
    entries: run.commits,
    elections: 1 + steps.filter(({ kind }) => kind === 'failover').length,
    operations: run.history.length,
    failure,
  };
}

/** Runs a seed. A failure lists the fewest steps found to fail the same check, and the trace is theirs. */
export async function runReleaseModel({ seed, print }: RunInit): Promise<RunResult> {
  const scenario = drawScenario(seed);
  const result = await simulate(scenario);
  if (!result.failure) return print ? simulate(scenario, print) : result;
  const steps = await shrink(
    scenario.steps.slice(0, result.operations + 1),
    async (fewer) =>
      (await simulate({ ...scenario, steps: fewer })).failure?.name === result.failure?.name,
    SHRINK_ATTEMPTS,
  );
  const { failure = result.failure } = await simulate({ ...scenario, steps }, print);
  return { ...result, failure };
}

function withHistory(error: Error, history: readonly string[]): Error {
  const message = [error.message, ...history].join('\n    ');
  const stack = error instanceof ReleaseViolation ? message : `${message}\n${error.stack}`;
  return { name: error.name, message, stack };
}
