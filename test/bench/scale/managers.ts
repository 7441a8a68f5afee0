import { readFileSync } from 'node:fs';
import { logField } from '../../e2e/log-field.ts';
import type { Api } from '../support/api.ts';
import type { Lab } from '../support/lab.ts';
import { daemonPid } from '../support/lab-swarm.ts';
import { LoopFigures } from '../support/loop-figures.ts';
import { cpuMs } from '../support/processes.ts';
import type { Task } from '../support/swarm.ts';

interface Node {
  readonly ID: string;
  readonly Spec: { readonly Role: string };
  readonly Status: { readonly State: string };
}

/** One manager of the lab, seen through its API, its metrics and its log. */
export class Manager {
  readonly api: Api;
  readonly host: string;
  readonly loop: LoopFigures;
  readonly #pid: number;
  readonly #log: string;

  private constructor(lab: Lab, host: string, api: Api, loop: LoopFigures) {
    this.api = api;
    this.host = host;
    this.loop = loop;
    this.#pid = daemonPid(host);
    this.#log = lab.file(host, 'swarmd.log');
  }

  static watchAll(lab: Lab): Promise<Manager[]> {
    const managers = [...lab.apis()].map(
      async ([host, api]) =>
        new Manager(lab, host, api, await LoopFigures.begin(api, daemonPid(host))),
    );
    return Promise.all(managers);
  }

  get cpuMs(): number {
    return cpuMs(this.#pid);
  }

  /** Unlike `cluster.sh kill`, this adds nothing to the measured time. */
  kill(signal: NodeJS.Signals): void {
    process.kill(this.#pid, signal);
  }

  term(): Promise<number> {
    return this.loop.sample('swarm_raft_term');
  }

  async isLeader(): Promise<boolean> {
    return (await this.loop.sample('swarm_raft_is_leader')) === 1;
  }

  async nodeId(): Promise<string> {
    return (await this.api.call<{ Swarm: { NodeID: string } }>('GET', '/info')).Swarm.NodeID;
  }

  async readyWorkers(): Promise<number> {
    const nodes = await this.api.call<Node[]>('GET', '/nodes');
    return nodes.filter(({ Spec, Status }) => Spec.Role === 'worker' && Status.State === 'ready')
      .length;
  }

  async runningTasks(): Promise<number> {
    return this.loop.sample('swarm_store_tasks{state="running"}');
  }

  /** `task@node` of each task that should run. */
  async placements(): Promise<Set<string>> {
    const tasks = await this.api.call<Task[]>('GET', '/tasks');
    const wanted = tasks.filter(({ DesiredState }) => DesiredState === 'running');
    return new Set(wanted.map(({ ID, NodeID }) => `${ID}@${NodeID}`));
  }

  /** The nodes that it has ever marked down. */
  markedDown(): string[] {
    const lines = readFileSync(this.#log, 'utf8').split('\n');
    return lines
      .filter((line) => line.includes('node is down'))
      .map((line) => logField(line, 'nodeId'));
  }
}
