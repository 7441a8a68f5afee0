import { SimCluster } from '../cluster/sim-cluster.ts';
import { traceRecords } from '../cluster/trace-records.ts';
import { outcomeOf, type RunInit, type RunResult } from '../run.ts';
import { Trace } from '../world/trace.ts';
import { World } from '../world/world.ts';
import { drawScenario } from './generator.ts';
import { Oracle } from './oracle.ts';
import { ScenarioRun } from './scenario-run.ts';
import { shrink } from './shrink.ts';
import { SimDriver } from './sim-driver.ts';
import { HOSTS, type Scenario } from './steps.ts';
import { DataViolation } from './violation.ts';

export interface ScenarioResult extends RunResult {
  /** The operations as they were performed. */
  readonly history: readonly string[];
}

const SHRINK_ATTEMPTS = 50;
/** Well below the CPU time after which a batch reports a run as stuck. */
const SHRINK_CPU_MICROS = 30e6;

export async function simulate(
  { seed, managers, steps }: Scenario,
  print?: RunInit['print'],
): Promise<ScenarioResult> {
  const trace = new Trace(print);
  const world = new World({ trace }, { seed });
  const init = { managers, workers: HOSTS.length, drift: 0.01, tickMs: managers > 1 ? 200 : 500 };
  const cluster = new SimCluster({ world }, { ...init, trustsRaft: true });
  traceRecords(cluster);
  const oracle = new Oracle();
  const history: string[] = [];
  const log = (line: string) => {
    if (history.at(-1) !== line) history.push(line);
    world.log('user', 'step', line);
  };
  const run = new ScenarioRun({ driver: new SimDriver(cluster, oracle.begin), oracle, log });
  const story = cluster.boot().then(() => run.run(steps));
  const failure = await outcomeOf(world, story);
  const { entries, elections } = cluster.raftOracle;
  const counts = { events: world.events, entries, elections, operations: history.length };
  return { seed, hash: trace.hash, virtualMs: world.time, ...counts, failure, history };
}

/** Runs a seed. A failure lists the fewest steps found to fail the same check, and the trace is theirs. */
export async function runDataModel({ seed, print }: RunInit): Promise<RunResult> {
  const scenario = drawScenario(seed);
  const result = await simulate(scenario);
  if (!result.failure) return print ? simulate(scenario, print) : result;
  const start = process.cpuUsage();
  const steps = await shrink(
    scenario.steps,
    async (fewer) =>
      process.cpuUsage(start).user < SHRINK_CPU_MICROS &&
      checkOf(await simulate({ ...scenario, steps: fewer })) === checkOf(result),
    SHRINK_ATTEMPTS,
  );
  const { failure = result.failure, history } = await simulate({ ...scenario, steps }, print);
  const message = [failure.message, ...history].join('\n    ');
  const stack = failure instanceof DataViolation ? message : `${message}\n${failure.stack}`;
  return { ...result, failure: { name: failure.name, message, stack } };
}

function checkOf({ failure }: RunResult): string | undefined {
  return failure instanceof DataViolation ? failure.check : failure?.name;
}
