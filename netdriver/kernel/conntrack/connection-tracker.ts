import type { Namespaces } from '../namespaces.ts';
import type { ProgramRunner } from '../process/programs.ts';
import { readSysctl } from '../sysctls.ts';
import type { Netns } from '../types.ts';
import type { FlowFilter, OpenConnection } from './arguments.ts';
import {
  filtersInUse,
  flowArguments,
  parseConnections,
  replySources,
  untranslatedDestinations,
} from './arguments.ts';

/** Above this many filters, it is cheaper to list the existing flows first. */
const LISTED_FILTERS = 16;

interface Components {
  readonly namespaces: Namespaces;
  readonly programs: ProgramRunner;
}

/** Lists and deletes conntrack entries with conntrack(8). */
export class ConnectionTracker {
  readonly #namespaces: Namespaces;
  readonly #programs: ProgramRunner;

  constructor({ namespaces, programs }: Components) {
    this.#namespaces = namespaces;
    this.#programs = programs;
  }

  async delete(netns: Netns, filters: readonly FlowFilter[]): Promise<void> {
    // Read without running conntrack, which would take longer than the rest of a container's teardown.
    const count = this.#namespaces.inside(netns, () =>
      readSysctl('net.netfilter.nf_conntrack_count'),
    );
    if (count === '0') return;
    // Each filter costs a process, and a port range has thousands.
    const isMany = filters.length > LISTED_FILTERS;
    const some = isMany ? filtersInUse(filters, await this.#list(netns)) : filters;
    // conntrack exits with 1 if there is nothing to delete.
    await Promise.all(
      some.map((filter) => this.#run(netns, ['-D', ...flowArguments(filter)], [1])),
    );
  }

  /** Deletes the UDP flows without DNAT. */
  async deleteUntranslated(netns: Netns): Promise<void> {
    const untranslated = untranslatedDestinations(await this.#list(netns, '-p', 'udp'));
    await this.delete(
      netns,
      [...untranslated].map((ip) => ({
        protocol: 'udp',
        originalDestination: ip,
        replySource: ip,
      })),
    );
  }

  /** The translated destinations of UDP flows with DNAT. */
  async datagramTargets(netns: Netns): Promise<ReadonlySet<string>> {
    return replySources(await this.#list(netns, '-p', 'udp', '--dst-nat'));
  }

  async openConnections(netns: Netns): Promise<OpenConnection[]> {
    return parseConnections(await this.#list(netns, '-p', 'tcp', '--state', 'ESTABLISHED'));
  }

  /** Lists IPv4 and IPv6 flows, one per line. */
  async #list(netns: Netns, ...filter: string[]): Promise<string> {
    const listings = ['ipv4', 'ipv6'].map((family) =>
      this.#run(netns, ['-L', '-f', family, ...filter]),
    );
    return (await Promise.all(listings)).join('\n');
  }

  #run(netns: Netns, args: readonly string[], accepted?: readonly number[]): Promise<string> {
    return this.#programs.run(netns, ['conntrack', ...args], '', accepted);
  }
}
