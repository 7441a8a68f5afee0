import { setTimeout as sleep } from 'node:timers/promises';
import { Lab } from '../support/lab.ts';
import { median } from '../support/report.ts';
import { runningTasks, timeUntil } from '../support/swarm.ts';
import type { AgentCounts } from './agent-process.ts';
import { Fleet } from './fleet.ts';
import { Manager } from './managers.ts';
import { createService, deploy, FRONTEND, TASKS_PER_NODE, updateFrontend } from './workload.ts';

export interface Row {
  readonly what: string;
  readonly unit: string;
  readonly value: number;
  /** Its growth with the number of nodes is checked. */
  readonly isBounded: boolean;
}

export interface RoundResult {
  readonly rows: readonly Row[];
  readonly violations: readonly string[];
}

const MANAGERS = 3;
const EXTRA_SERVICES = 5;
const EXTRA_REPLICAS = 10;
/** One heartbeat period. */
const REST_MS = 5_000;
/** Each scrape of the metrics reads all tasks. */
const SCRAPE_MS = 250;
const DEADLINE_MS = 600_000;

/** Builds a cluster with `nodes` workers, measures it and removes it. The leader fails by `fault`. */
export async function runRound(nodes: number, fault: NodeJS.Signals): Promise<RoundResult> {
  const lab = await Lab.up({ managers: MANAGERS, workers: 0, registry: false });
  let fleet: Fleet | undefined;
  let managers: Manager[] = [];
  const down = async () => {
    for (const { api } of managers) api.close();
    await fleet?.stop();
    await lab.down();
  };
  const interrupt = () => void down().finally(() => process.exit(130));
  process.once('SIGINT', interrupt).once('SIGTERM', interrupt);
  try {
    await lab.reach(...lab.hosts);
    fleet = await Fleet.start(lab, nodes);
    managers = await Manager.watchAll(lab);
    return await new Round(lab, fleet, managers, nodes).run(fault);
  } finally {
    process.off('SIGINT', interrupt).off('SIGTERM', interrupt);
    await down();
  }
}

class Round {
  readonly #lab: Lab;
  readonly #fleet: Fleet;
  readonly #nodes: number;
  readonly #rows: Row[] = [];
  readonly #violations: string[] = [];
  /** Those that run, the leader first. */
  #managers: readonly Manager[];

  constructor(lab: Lab, fleet: Fleet, managers: readonly Manager[], nodes: number) {
    this.#lab = lab;
    this.#fleet = fleet;
    this.#managers = managers;
    this.#nodes = nodes;
  }

  get #leader(): Manager {
    return this.#managers[0] as Manager;
  }

  async run(fault: NodeJS.Signals): Promise<RoundResult> {
    const all = this.#managers;
    const term = await this.#findLeader();
    await this.#join();
    await this.#deploy();
    await this.#addServices('one more service');
    await this.#update();
    await this.#rest();
    const before = await this.#listTasks();
    await this.#reportManagers();
    await this.#requireTerm(term, 'before the leader was killed');
    const killed = await this.#leader.nodeId();
    await this.#failOver(before, fault);
    const down = all.flatMap((manager) => manager.markedDown()).filter((id) => id !== killed);
    if (down.length > 0) this.#violations.push(`${down.length} live nodes were marked down`);
    return { rows: this.#rows, violations: this.#violations };
  }

  async #join(): Promise<void> {
    const swarm = await this.#leader.api.call<{ JoinTokens: { Worker: string } }>('GET', '/swarm');
    const remotes = this.#lab.hosts.map((host) => `${this.#lab.address(host)}:2377`);
    await this.#phase('all nodes join', async () => {
      this.#fleet.join(swarm.JoinTokens.Worker, remotes);
      await this.#untilAgents(({ connected, informed }) => {
        return Math.min(connected, informed) === this.#nodes;
      });
    });
  }

  async #deploy(): Promise<void> {
    const tasks = this.#nodes * TASKS_PER_NODE;
    await this.#phase('all tasks run', async () => {
      const started = (count: number) => this.#untilAgents((counts) => counts.started >= count);
      await deploy(this.#leader.api, this.#nodes, started);
      await started(tasks);
      await this.#until(async () => (await this.#leader.runningTasks()) >= tasks, SCRAPE_MS);
    });
  }

  async #addServices(what: string): Promise<void> {
    const { api } = this.#leader;
    const times: number[] = [];
    for (let i = 0; i < EXTRA_SERVICES; i++) {
      const name = `extra-${this.#rows.length}-${i}`;
      const start = performance.now();
      await createService(api, { name, replicas: EXTRA_REPLICAS });
      await this.#until(async () => (await runningTasks(api, name)).length === EXTRA_REPLICAS, 10);
      times.push(performance.now() - start);
    }
    this.#add(`${what}, of ${EXTRA_REPLICAS} tasks`, 'ms', median(times), true);
  }

  async #update(): Promise<void> {
    const { api } = this.#leader;
    await this.#phase('rolling update of one task per node', async () => {
      await updateFrontend(api, this.#nodes);
      await this.#until(async () => {
        const path = `/services/${FRONTEND}`;
        const service = await api.call<{ UpdateStatus?: { State: string } }>('GET', path);
        return service.UpdateStatus?.State === 'completed';
      });
    });
  }

  async #rest(): Promise<void> {
    console.error(`${this.#nodes} nodes: at rest`);
    const used = this.#cpuMeter();
    await sleep(REST_MS);
    const { leader, follower } = used();
    this.#add('CPU at rest, leader', '%', (100 * leader) / REST_MS);
    this.#add('CPU at rest, follower', '%', (100 * follower) / REST_MS);
  }

  async #listTasks(): Promise<Set<string>> {
    console.error(`${this.#nodes} nodes: list all tasks`);
    const used = this.#cpuMeter();
    const start = performance.now();
    // Without parsing, which takes this process more than linear time.
    await this.#leader.api.drain('/tasks');
    this.#add('list all tasks', 'ms', performance.now() - start);
    this.#add('  list all tasks: leader', 'CPU ms', used().leader);
    return this.#leader.placements();
  }

  async #reportManagers(): Promise<void> {
    const [leader, ...followers] = await Promise.all(this.#managers.map(({ loop }) => loop.end()));
    const follower = Math.max(...followers.map(({ rssPeak }) => rssPeak));
    this.#add('peak RSS, leader', 'MiB', leader?.rssPeak ?? Number.NaN, true);
    this.#add('peak RSS, follower', 'MiB', follower, true);
    await this.#reportStalls('before the failover');
  }

  async #reportStalls(when: string): Promise<void> {
    const reports = await Promise.all(this.#managers.map(({ loop }) => loop.end()));
    const max = (key: 'longestMs' | 'workMs') => Math.max(...reports.map((report) => report[key]));
    this.#add(`longest event loop stall ${when}`, 'ms', max('longestMs'));
    this.#add(`  without CPU wait and GC, ${when}`, 'ms', max('workMs'));
  }

  async #failOver(placements: ReadonlySet<string>, fault: NodeJS.Signals): Promise<void> {
    const before = await this.#counts();
    const old = this.#leader;
    this.#managers = this.#managers.slice(1);
    let term = 0;
    await this.#phase('all agents return after a failover', async () => {
      old.kill(fault);
      term = await this.#findLeader();
      await this.#untilAgents(({ connected, sessions }) => {
        return connected === this.#nodes && sessions >= before.sessions + this.#nodes;
      });
    });
    await this.#until(async () => (await this.#leader.readyWorkers()) === this.#nodes);
    // The new leader's loops have seen every service by the time that these run.
    await this.#addServices('one more service after the failover');
    await this.#reportStalls('overall');
    await this.#requireTerm(term, 'after the new leader was elected');

    const after = await this.#counts();
    const current = await this.#leader.placements();
    const moved = [...placements].filter((placement) => !current.has(placement)).length;
    const started = after.started - before.started - EXTRA_SERVICES * EXTRA_REPLICAS;
    const stopped = after.stopped - before.stopped;
    if (moved > 0 || started > 0 || stopped > 0) {
      const containers = `${stopped} containers stopped, ${started} started`;
      this.#violations.push(`the failover rescheduled ${moved} tasks: ${containers}`);
    }
    if (fault === 'SIGSTOP') old.kill('SIGKILL');
    this.#add('sessions per node; 2 is the minimum', 'count', after.sessions / this.#nodes);
  }

  /** Resolves with its term. */
  async #findLeader(): Promise<number> {
    await this.#until(async () => {
      const leads = await Promise.all(this.#managers.map((manager) => manager.isLeader()));
      const leader = this.#managers[leads.indexOf(true)];
      if (leader) this.#managers = [leader, ...this.#managers.filter((other) => other !== leader)];
      return leader !== undefined;
    }, 200);
    return this.#leader.term();
  }

  async #requireTerm(expected: number, when: string): Promise<void> {
    const term = Math.max(...(await Promise.all(this.#managers.map((each) => each.term()))));
    if (term !== expected) this.#violations.push(`the term rose by ${term - expected} ${when}`);
  }

  async #phase(what: string, run: () => Promise<void>): Promise<void> {
    console.error(`${this.#nodes} nodes: ${what}`);
    const used = this.#cpuMeter();
    const start = performance.now();
    await run();
    this.#add(what, 's', (performance.now() - start) / 1000, true);
    for (const [who, ms] of Object.entries(used()))
      this.#add(`  ${what}: ${who}`, 'CPU s', ms / 1000);
  }

  /** The result returns the CPU milliseconds used since; `follower` is the busier one. */
  #cpuMeter(): () => { leader: number; follower: number; agents: number } {
    const before = new Map(this.#managers.map((manager) => [manager, manager.cpuMs]));
    const agents = this.#fleet.cpuMs;
    return () => {
      const [leader = 0, ...followers] = this.#managers.map((m) => m.cpuMs - (before.get(m) ?? 0));
      return { leader, follower: Math.max(...followers), agents: this.#fleet.cpuMs - agents };
    };
  }

  #counts(): Promise<AgentCounts> {
    return this.#fleet.counts(this.#nodes + MANAGERS);
  }

  #untilAgents(done: (counts: AgentCounts) => boolean): Promise<void> {
    return this.#until(async () => done(await this.#counts()));
  }

  async #until(done: () => Promise<boolean>, pollMs = 50): Promise<void> {
    await timeUntil('the end of the phase', done, { pollMs, deadlineMs: DEADLINE_MS });
  }

  #add(what: string, unit: string, value: number, isBounded = false): void {
    this.#rows.push({ what, unit, value, isBounded });
    console.error(`  ${what.trim()}: ${value.toFixed(2)} ${unit}`);
  }
}
