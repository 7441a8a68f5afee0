import type { Namespaces } from '../namespaces.ts';
import type { ProgramRunner } from '../process/programs.ts';
import { readSysctl } from '../sysctls.ts';
import type { Netns } from '../types.ts';
import type { FlowFilter } from './arguments.ts';
import { filtersInUse, flowArguments, replySources, strayDestinations } from './arguments.ts';

/** With more filters than these it is worth while to look which flows there are. */
const LISTED_FILTERS = 16;

interface Components {
  readonly namespaces: Namespaces;
  readonly programs: ProgramRunner;
}

/** The flows that the kernel remembers, by conntrack(8). */
export class ConnectionTracker {
  readonly #namespaces: Namespaces;
  readonly #programs: ProgramRunner;

  constructor({ namespaces, programs }: Components) {
    this.#namespaces = namespaces;
    this.#programs = programs;
  }

  async delete(netns: Netns, filters: readonly FlowFilter[]): Promise<void> {
    // Known without a program, which would take longer than all else that a container's end asks for.
    const count = this.#namespaces.inside(netns, () =>
      readSysctl('net.netfilter.nf_conntrack_count'),
    );
    if (count === '0') return;
    // Each takes a program, and a range of ports has thousands.
    const isMany = filters.length > LISTED_FILTERS;
    const some = isMany ? filtersInUse(filters, await this.#list(netns)) : filters;
    // It ends with 1 when there is nothing to delete, which is as good.
    await Promise.all(
      some.map((filter) => this.#run(netns, ['-D', ...flowArguments(filter)], [1])),
    );
  }

  /** Flows of UDP whose destination nothing translated. */
  async deleteStrays(netns: Netns): Promise<void> {
    const strays = strayDestinations(await this.#list(netns, '-p', 'udp'));
    await this.delete(
      netns,
      [...strays].map((ip) => ({ protocol: 'udp', originalDestination: ip, replySource: ip })),
    );
  }

  /** Where flows of UDP lead whose destination was translated. */
  async datagramTargets(netns: Netns): Promise<ReadonlySet<string>> {
    return replySources(await this.#list(netns, '-p', 'udp', '--dst-nat'));
  }

  /** What it prints of the flows of both families: a line each. */
  async #list(netns: Netns, ...filter: string[]): Promise<string> {
    const listings = ['ipv4', 'ipv6'].map((family) =>
      this.#run(netns, ['-L', '-f', family, ...filter]),
    );
    return (await Promise.all(listings)).join('\n');
  }

  #run(netns: Netns, args: readonly string[], accepted?: readonly number[]): Promise<string> {
    return this.#programs.run(this.#namespaces.path(netns), ['conntrack', ...args], '', accepted);
  }
}
