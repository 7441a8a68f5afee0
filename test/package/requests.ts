import assert from 'node:assert/strict';
import { errorMessage } from '../../common/errors.ts';
import { raisePriority } from '../../common/process/priority.ts';
import { LinuxKernel } from '../../netdriver/index.ts';
import { LAB_NAME } from '../e2e/lab.ts';
import { Load } from '../storm/load.ts';
import { greetTcp, type Place } from '../storm/probes.ts';
import { PORT } from './installation.ts';
import type { Machine } from './machine.ts';

/** A SYN that was lost is sent again after a second. */
const LATE_MS = 1_000;
const PATIENCE_MS = 10_000;
/**
 * A client for each machine: the one outside, and the host of the lab. A single one could use a port for both,
 * which tasks mistake for one connection.
 */
const CLIENTS: readonly Place[] = ['net', 'manager'].map((name) => ({
  kernel: new LinuxKernel(),
  netns: `${LAB_NAME}-lab-${name}`,
}));

/** Asks the service of formSwarm through a machine, once, from outside of the swarm. */
export function ask({ address }: Machine, from = CLIENTS[0]!): Promise<string> {
  return greetTcp(from, address, PORT, PATIENCE_MS);
}

/** Steady requests through two machines, each over a new connection and none of them repeated. */
export class Requests {
  readonly #load: Load;
  readonly #failures: string[] = [];
  #answered = 0;

  constructor(machines: readonly [Machine, Machine]) {
    // Who is busy when an answer comes would take it for late.
    raisePriority();
    const probes = machines.map((machine, index) => ({
      name: machine.name,
      ask: () => this.#ask(machine, CLIENTS[index]!),
    }));
    this.#load = new Load(probes);
  }

  /** Resolves with how many were answered; throws unless all were, and in time. */
  async stop(): Promise<number> {
    await this.#load.stop();
    assert.deepEqual(this.#failures, []);
    return this.#answered;
  }

  async #ask(machine: Machine, from: Place): Promise<void> {
    const [begun, began] = [new Date().toISOString(), performance.now()];
    const end = await ask(machine, from).then(() => 'answered', errorMessage);
    const ms = Math.round(performance.now() - began);
    if (end === 'answered' && ms < LATE_MS) this.#answered++;
    else this.#failures.push(`${begun} through ${machine.name}: ${end} after ${ms} ms`);
  }
}
