import type { Info, NodeObject } from '../../../common/api/docker/objects.ts';
import { sleep, systemClock } from '../../../common/async/clock.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import { plural } from '../../../common/base/text.ts';
import { CliError } from '../../base/cli-error.ts';
import { parseDestination, type SshDestination } from '../../client/ssh/destination.ts';
import { type Context, print } from '../../output/context.ts';
import { apiOf, readCluster } from './cluster-reader.ts';
import type { Facts } from './facts/facts.ts';
import { gatherFacts } from './facts/gather.ts';
import { awaitInstallation } from './install.ts';
import { readInventory } from './inventory.ts';
import { type Cluster, isResumable, nodeName } from './plan/membership.ts';
import { error, type Problem, warning } from './plan/problem.ts';
import { RemoteError } from './remote/errors.ts';
import { Fleet } from './remote/fleet.ts';
import type { Machine } from './remote/machine.ts';

const PENDING_TIMEOUT_MS = 30_000;

/** Logs in to machines and reads their state. It collects failures, to report all of them at once. */
export class Surveyor {
  readonly problems: Problem[] = [];
  /** The machines that have been inspected so far. */
  readonly inspected: Facts[] = [];
  readonly #context: Context;
  readonly #fleet: Fleet;
  readonly #machines = new Map<string, Machine>();

  /** Closes all sessions after `work`. */
  static async use(context: Context, work: (surveyor: Surveyor) => Promise<void>): Promise<void> {
    const fleet = new Fleet(context);
    // The clock's timers are unreferenced: with every ssh dead, Node would exit during a retry.
    const keepAlive = setInterval(() => {}, 60_000);
    try {
      await work(new Surveyor(context, fleet));
    } finally {
      clearInterval(keepAlive);
      fleet.close();
    }
  }

  private constructor(context: Context, fleet: Fleet) {
    this.#context = context;
    this.#fleet = fleet;
  }

  readonly machineOf = (name: string): Machine => {
    const machine = this.#machines.get(name);
    if (!machine) throw new Error(`${name} was not surveyed`);
    return machine;
  };

  inspect(destinations: readonly SshDestination[]): Promise<Facts[]> {
    print(this.#context, `Checking ${plural(destinations.length, 'machine')}...`);
    return this.inspectQuietly(destinations, error);
  }

  /** Inspects nodes of the current context's cluster, as far as their SSH destinations are known. */
  async inspectNodes(
    cluster: Cluster,
    nodes: readonly NodeObject[],
    problem: typeof error,
  ): Promise<Facts[]> {
    const { api } = this.#context;
    const inventory = new Map(await readInventory(this.#context, cluster.info.ID));
    const { NodeID } = (await api.get<Info>('/info')).Swarm;
    if (api.host.startsWith('ssh://') && !inventory.has(NodeID)) {
      inventory.set(NodeID, { ...parseDestination(api.host), socket: undefined });
    }
    for (const node of nodes.filter(({ ID }) => !inventory.has(ID))) {
      const text = 'not checked, because its SSH destination is unknown';
      const remedy = '`swarmctl cluster add HOST` records that of a member.';
      this.problems.push(warning(nodeName(node), text, remedy));
    }
    return this.inspectQuietly(
      nodes.flatMap(({ ID }) => inventory.get(ID) ?? []),
      problem,
    );
  }

  /** The cluster that an earlier `cluster create` began on these machines. */
  async findResumable(machines: readonly Facts[]): Promise<Cluster | undefined> {
    const managers = machines.filter(({ info }) => info?.Swarm.ControlAvailable);
    const byCluster = new Map(managers.map(({ name, info }) => [info?.Swarm.Cluster?.ID, name]));
    // With a machine missing, the command fails anyway, and must not advise the others to leave.
    const isIncomplete = machines.length < this.#machines.size;
    for (const name of byCluster.values()) {
      try {
        const cluster = await readCluster(apiOf(this.machineOf(name)));
        if (isResumable(cluster, machines, isIncomplete)) return cluster;
      } catch (failure) {
        // Fatal: without the list of nodes, every member would look foreign.
        throw new CliError(
          `${name} is a manager of a cluster that cannot be read: ${errorMessage(failure)}`,
        );
      }
    }
    return undefined;
  }

  async inspectQuietly(
    destinations: readonly SshDestination[],
    problem: typeof error,
  ): Promise<Facts[]> {
    const machines = destinations.flatMap((destination) => {
      const machine = this.#fleet.machine(destination);
      if (this.#machines.has(machine.name)) return [];
      this.#machines.set(machine.name, machine);
      return [machine];
    });
    // All prompts are over before anything else is printed.
    const logins = machines.map((machine) => machine.login().then(() => machine));
    await Promise.allSettled(logins);
    const results = await Promise.allSettled(logins.map(async (each) => this.#settled(await each)));
    const inspected = results.flatMap((result, index) => {
      if (result.status === 'fulfilled') return [result.value];
      if (!(result.reason instanceof RemoteError)) throw result.reason;
      const { reason, remedy } = result.reason;
      this.problems.push(problem(machines[index]?.name ?? '', reason, remedy));
      return [];
    });
    this.inspected.push(...inspected);
    return inspected;
  }

  /** An installation or a join outlives an interrupted run. */
  async #settled(machine: Machine): Promise<Facts> {
    let facts = await gatherFacts(machine);
    if (facts.has.has('installer')) {
      print(this.#context, `${machine.name}: waiting for an earlier installation to finish`);
      await awaitInstallation(machine);
      facts = await gatherFacts(machine);
    }
    const deadline = systemClock.monotonic() + PENDING_TIMEOUT_MS;
    while (facts.info?.Swarm.LocalNodeState === 'pending' && systemClock.monotonic() < deadline) {
      await sleep(systemClock, 1000);
      facts = await gatherFacts(machine);
    }
    return facts;
  }
}
