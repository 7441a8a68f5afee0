import { runDataModel } from '../data-model/simulate.ts';
import { runLoadSimulation } from '../load/simulate.ts';
import { runReleaseModel } from '../release-model/simulate.ts';
import { type RunResult, runSimulation } from '../run.ts';
import type { Order } from './messages.ts';

/** Runs one seed in this process. */
export function runOrder({ seed, faults, trace }: Order): Promise<RunResult> {
  const print = trace ? console.log : undefined;
  if (faults === 'data') return runDataModel({ seed, print });
  if (faults === 'releases') return runReleaseModel({ seed, print });
  if (faults === 'load') return runLoadSimulation({ seed, print });
  return runSimulation({ seed, faults, print });
}
