import { groupBy } from '../../../common/base/group-by.ts';
import {
  decodeElement,
  decodeExpressions,
  type Expression,
  type SetElement,
} from '../netlink/expressions.ts';
import type { NetlinkRequest } from '../netlink/message.ts';
import {
  decodeChain,
  decodeElements,
  decodeRuleEntry,
  decodeSet,
  decodeTable,
  type Family,
  listChains,
  listElements,
  listRules,
  listSets,
  listTables,
} from '../netlink/nftables.ts';
import type { NetlinkSocket } from '../netlink/socket.ts';
import type { Hook, HookedPacket } from '../types.ts';
import { type WalkedTable, walk } from './packet-walk.ts';

/** Netfilter hook numbers, the same for IPv4 and IPv6. */
const HOOKS: Readonly<Record<Hook, number>> = { input: 1, forward: 2 };
const FAMILIES: readonly Family[] = ['ip', 'ip6', 'inet'];
const TABLE_DORMANT = 1;
/** Only sets of interface names are read: they are small, while address sets may have 100,000 elements. */
const NAME_SIZE = 16;

/**
 * For each packet, the base chains that certainly drop it, as `family table chain`. In nftables a packet must
 * pass every chain of a hook, whatever the others decide. Each table is read once.
 */
export function droppingChains(
  socket: NetlinkSocket,
  arrivals: readonly HookedPacket[],
): string[][] {
  const list = (request: NetlinkRequest) => socket.dump(request, 'reading nftables rules');
  const tables = list(listTables).flatMap((body) => decodeTable(body) ?? []);
  const isAwake = (name: string) =>
    tables.some((table) => table.name === name && !(table.flags & TABLE_DORMANT));
  const hooks = new Set(arrivals.map(({ hook }) => HOOKS[hook]));
  const read = new Map<string, WalkedTable>();
  const bases = FAMILIES.flatMap((family) =>
    list(listChains(family))
      .map(decodeChain)
      .filter(({ hook, table }) => hooks.has(hook?.number ?? -1) && isAwake(`${family} ${table}`))
      .map((chain) => {
        const name = `${family} ${chain.table}`;
        const table = read.get(name) ?? readTable(list, family, chain.table);
        read.set(name, table);
        return { ...chain, family, contents: table, path: `${name} ${chain.name}` };
      }),
  );
  return arrivals.map(({ hook, packet }) =>
    bases
      .filter((base) => base.hook?.number === HOOKS[hook])
      .filter(({ family }) => family === 'inet' || (family === 'ip6') === (packet.isIpv6 ?? false))
      .filter(({ contents, name, hook: base }) => {
        const fate = walk(contents, name, packet);
        return fate === 'dropped' || (fate === 'undecided' && !base?.accepts);
      })
      .map(({ path }) => path),
  );
}

function readTable(
  list: (request: NetlinkRequest) => Buffer[],
  family: Family,
  table: string,
): WalkedTable {
  // Decoded on demand: a packet meets few of a table's chains.
  const entries = groupBy(
    list(listRules(family, table)).map(decodeRuleEntry),
    ({ chain }) => chain,
  );
  const chains = new Map<string, Expression[][]>();
  const sets = new Map(
    list(listSets(family, table))
      .map(decodeSet)
      .filter(({ isAnonymous, keySize }) => isAnonymous || keySize === NAME_SIZE)
      .map((set) => [set.name, set]),
  );
  const elements = new Map<string, SetElement[]>();
  return {
    rules: (chain) => {
      const rules =
        chains.get(chain) ??
        (entries.get(chain) ?? []).map(({ expressions }) => decodeExpressions(expressions));
      chains.set(chain, rules);
      return rules;
    },
    set: (name) => {
      const set = sets.get(name);
      if (!set) return undefined;
      const read = () =>
        list(listElements(family, table, name))
          .flatMap(decodeElements)
          .flatMap((element) => decodeElement(element) ?? []);
      return {
        keySize: set.keySize,
        elements: () => {
          const known = elements.get(name) ?? read();
          elements.set(name, known);
          return known;
        },
      };
    },
  };
}
