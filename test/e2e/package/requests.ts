import assert from 'node:assert/strict';
import { errorMessage } from '../../../common/base/errors.ts';
import { raisePriority } from '../../../common/system/process/priority.ts';
import { Load } from '../../faults/storm/load.ts';
import { greetTcp, outsideOf, type Place } from '../../faults/storm/probes.ts';
import { LAB_NAME } from '../lab.ts';
import { PORT } from './installation.ts';
import { type Machine, plug } from './machine.ts';

const TIMEOUT_MS = 10_000;
const OUTSIDE = outsideOf(LAB_NAME);

/** Asks the service of formSwarm through a machine, once, from outside of the swarm. */
export function ask({ address }: Machine, from = OUTSIDE): Promise<string> {
  return greetTcp(from, address, PORT, TIMEOUT_MS);
}

/** Steady requests through each machine, each over a new connection and none of them repeated. */
export class Requests {
  readonly #load: Load;
  readonly #failures: string[] = [];
  readonly #lateMs: number;
  #answered = 0;

  constructor(machines: readonly Machine[], { lateMs = Infinity } = {}) {
    this.#lateMs = lateMs;
    // A starved client would count responses as late.
    raisePriority();
    const probes = machines.map((machine, index) => {
      // A single client could use one source port for two machines, which a task sees as one connection.
      const from = { ...OUTSIDE, netns: plug(`client-${index}`, `192.168.77.${201 + index}`) };
      return { name: machine.name, ask: () => this.#ask(machine, from) };
    });
    this.#load = new Load(probes);
  }

  /** Resolves with how many were answered; throws unless all were, and in time. */
  async stop(): Promise<number> {
    await this.#load.stop();
    assert.deepEqual(this.#failures, []);
    assert.ok(this.#answered > 0);
    return this.#answered;
  }

  async #ask(machine: Machine, from: Place): Promise<void> {
    const [begun, began] = [new Date().toISOString(), performance.now()];
    const end = await ask(machine, from).then(() => 'answered', errorMessage);
    const ms = Math.round(performance.now() - began);
    if (end === 'answered' && ms < this.#lateMs) this.#answered++;
    else this.#failures.push(`${begun} through ${machine.name}: ${end} after ${ms} ms`);
  }
}
