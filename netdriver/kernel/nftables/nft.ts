import { paced, unpaced } from '../../base/steps.ts';
import type { Namespaces } from '../namespaces.ts';
import { decodeElement, decodeExpressions, packetsOf } from '../netlink/expressions.ts';
import { ipText, type NetlinkRequest } from '../netlink/message.ts';
import {
  decodeElements,
  decodeRuleEntry,
  decodeTable,
  deleteTable,
  type Family,
  generationOf,
  getGeneration,
  listElements,
  listRules,
  listTables,
  SUBSYSTEM,
} from '../netlink/nftables.ts';
import { isDeletion } from '../netlink/nftables-changes.ts';
import { NETLINK, NetlinkSocket } from '../netlink/socket.ts';
import { ProgramCrash, type ProgramRunner } from '../process/programs.ts';
import { HOST, type HookedPacket, isKernelError, KernelError, type Netns } from '../types.ts';
import { droppingChains } from './dropping-chains.ts';
import { encodeScript } from './encode-script.ts';
import { parseElements } from './nft-json.ts';
import { readTable } from './read-table.ts';
import type { RuleText } from './rule-text.ts';
import type { TableState } from './table-state.ts';

interface Components {
  readonly namespaces: Namespaces;
  readonly programs: ProgramRunner;
}

/**
 * Access to nftables in each namespace. nft compiles rules, except the few that `encodeScript` knows. Queries
 * use netlink where possible, because nft also reads foreign tables and fails on some.
 */
export class Nft {
  readonly #components: Components;
  readonly own = new OwnChanges();

  constructor(components: Components) {
    this.#components = components;
  }

  /** See `Kernel.nft`. */
  async run(netns: Netns, script: RuleText): Promise<void> {
    const requests = encodeScript(script);
    const socket = this.#openSocket(netns);
    const generation = () =>
      generationOf(socket.ask(getGeneration, 'reading the nftables generation')) ?? 0;
    try {
      await this.own.make(netns, generation, async () => {
        // A failed transaction changes nothing. nft then succeeds, or explains the error.
        if (requests && (await tryTransaction(socket, requests))) return;
        await this.#program(netns, ['nft', '-f', '-'], script);
      });
    } finally {
      if (requests?.some(isDeletion)) await socket.closeAsync();
      else socket.close();
    }
  }

  /** See `Kernel.nftTables`. */
  tables(netns: Netns): string[] {
    return this.#read(netns, (socket) =>
      socket.dump(listTables, 'listing tables').flatMap((body) => decodeTable(body)?.name ?? []),
    );
  }

  /** Like `table`, but without yielding to the event loop. */
  tableSync(netns: Netns, name: string): TableState | undefined {
    return this.#read(netns, (socket) => unpaced(readTable(socket, name)));
  }

  /** See `Kernel.nftTable`. */
  async table(netns: Netns, name: string): Promise<TableState | undefined> {
    const socket = this.#components.namespaces.inside(
      netns,
      () => new NetlinkSocket(NETLINK.NETFILTER),
    );
    try {
      return await paced(readTable(socket, name));
    } finally {
      socket.close();
    }
  }

  /** See `Kernel.nftCounts`. */
  counts(netns: Netns, name: string): ReadonlyMap<string, number> {
    const [family, table] = name.split(' ') as [Family, string];
    const request = listRules(family, table);
    const rules = this.#read(netns, (socket) =>
      socket.dump(request, `reading counters of table ${name}`),
    );
    const counts = new Map<string, number>();
    for (const { chain, expressions } of rules.map(decodeRuleEntry)) {
      const packets = packetsOf(decodeExpressions(expressions));
      counts.set(chain, (counts.get(chain) ?? 0) + packets);
    }
    return counts;
  }

  /** See `Kernel.droppingChains`. */
  droppingChains(netns: Netns, arrivals: readonly HookedPacket[]): string[][] {
    return this.#read(netns, (socket) => droppingChains(socket, arrivals));
  }

  /** See `Kernel.removeNftTable`. */
  async removeTable(netns: Netns, name: string): Promise<void> {
    const [family, table] = name.split(' ') as [Family, string];
    const socket = this.#openSocket(netns);
    try {
      await socket.transaction(SUBSYSTEM, [deleteTable(family, table)], `removing table ${name}`);
    } catch (error) {
      if (!isKernelError(error, 'ENOENT')) throw error;
    } finally {
      await socket.closeAsync();
    }
  }

  /** See `Kernel.nftElements`. */
  async elements(netns: Netns, table: string, map: string, kind: 'map' | 'set' = 'map') {
    const command = ['nft', '-j', 'list', kind, ...table.split(' '), map];
    return parseElements(await this.#program(netns, command));
  }

  /** See `Kernel.nftAddresses`. */
  addresses(netns: Netns, name: string, set: string): string[] {
    const [family, table] = name.split(' ') as [Family, string];
    const request = listElements(family, table, set);
    return this.#read(netns, (socket) => socket.dump(request, `reading set ${set}`))
      .flatMap(decodeElements)
      .flatMap((element) => decodeElement(element) ?? [])
      .map(({ key }) => ipText(key));
  }

  /** A rule as nft prints it; '' for a chain policy, or if nft cannot read it. */
  async ruleText(
    netns: Netns,
    {
      chain,
      family,
      handle,
      table,
    }: { chain: string; family: Family; handle: bigint; table: string },
  ): Promise<string> {
    if (handle === 0n) return '';
    const command = ['nft', '--handle', 'list', 'chain', family, table, chain];
    const text = await this.#program(netns, command).catch(() => '');
    const line = text.split('\n').find((one) => one.endsWith(` # handle ${handle}`)) ?? '';
    return line.replace(/ # handle \d+$/, '').trim();
  }

  /** See `Kernel.nftOrdersMarks`. Probed in a fresh namespace, which has no tables for nft to read. */
  async ordersMarks(): Promise<boolean> {
    const script = [
      'add table ip probe',
      'add chain ip probe c { type filter hook prerouting priority mangle; }',
      'add rule ip probe c ct mark set @ll,64,32',
    ].join('\n');
    const command = ['unshare', '--net', 'nft', '--debug=netlink', '--check', '-f', '-'];
    const code = await this.#program(HOST, command, `${script}\n`);
    return code.includes('byteorder');
  }

  #openSocket(netns: Netns): NetlinkSocket {
    return this.#components.namespaces.inside(netns, () => new NetlinkSocket(NETLINK.NETFILTER));
  }

  async #program(netns: Netns, command: readonly string[], input = ''): Promise<string> {
    try {
      return await this.#components.programs.run(netns, command, input);
    } catch (error) {
      if (!(error instanceof ProgramCrash)) throw error;
      const where = netns === HOST ? 'on this host' : `in namespace ${netns}`;
      throw new ProgramCrash(
        `${error.message}. It probably cannot read an nftables table ${where} that another version ` +
          'of nft wrote. Install a newer nftables package, or remove that table with the program ' +
          'that made it.',
      );
    }
  }

  #read<T>(netns: Netns, use: (socket: NetlinkSocket) => T): T {
    return this.#components.namespaces.inside(netns, () => {
      const socket = new NetlinkSocket(NETLINK.NETFILTER);
      try {
        return use(socket);
      } finally {
        socket.close();
      }
    });
  }
}

async function tryTransaction(
  socket: NetlinkSocket,
  requests: readonly NetlinkRequest[],
): Promise<boolean> {
  try {
    await socket.transaction(SUBSYSTEM, requests, 'changing nftables');
    return true;
  } catch (error) {
    if (error instanceof KernelError) return false;
    throw error;
  }
}

/**
 * Distinguishes our nftables transactions from external ones. The kernel numbers the transactions of each
 * namespace, so ours is expected to get the next generation. If another program commits first, the order is
 * unknown and the namespace counts as changed.
 */
class OwnChanges {
  readonly #own = new Map<Netns, Set<number>>();
  readonly #mixed = new Set<Netns>();

  /** Runs `change`, which makes one transaction. `generation` reads the number of the last one. */
  async make<T>(netns: Netns, generation: () => number, change: () => Promise<T>): Promise<T> {
    const number = generation() + 1;
    const own = this.#own.get(netns) ?? new Set();
    this.#own.set(netns, own.add(number));
    try {
      const result = await change();
      if (generation() !== number) this.#mixed.add(netns);
      return result;
    } catch (error) {
      this.#mixed.add(netns);
      throw error;
    }
  }

  /** Call once per transaction, in order. */
  isOwn(netns: Netns, number: number): boolean {
    const own = this.#own.get(netns);
    if (!own) return false;
    for (const earlier of own) if (earlier < number) own.delete(earlier);
    return own.delete(number);
  }

  /** Returns and clears the namespaces that may have had concurrent external changes. */
  takeMixed(): Netns[] {
    const mixed = [...this.#mixed];
    this.#mixed.clear();
    return mixed;
  }

  forget(netns: Netns): void {
    this.#own.delete(netns);
    this.#mixed.delete(netns);
  }
}
