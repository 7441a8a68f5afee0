import { createHash } from 'node:crypto';
import type { Steps } from '../../../common/async/time-slices.ts';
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
import type { TableState } from './table-state.ts';

/** Reads the table `family name`; undefined if it does not exist. */
export function* readTable(socket: NetlinkSocket, name: string): Steps<TableState | undefined> {
  const [family, table] = name.split(' ') as [Family, string];
  const what = `reading table ${name}`;
  const tables = yield* socket.dumpSteps(listTables, what, decodeTable);
  const found = tables.find((one) => one.name === name);
  if (!found) return undefined;
  const digest = createHash('sha1').update(`${found.flags} `);
  const chains = new Map<string, number>();
  for (const chain of yield* socket.dumpSteps(listChains(family), what, decodeChain)) {
    if (chain.table !== table) continue;
    chains.set(chain.name, 0);
    digest.update(JSON.stringify(chain));
  }
  const rules = yield* socket.dumpSteps(listRules(family, table), what, (body) => {
    const { chain, handle } = decodeRuleEntry(body);
    return { chain, handle };
  });
  for (const { chain } of rules) chains.set(chain, (chains.get(chain) ?? 0) + 1);
  digest.update(rules.map(({ handle }) => handle).join());
  const maps = new Map<string, number>();
  for (const set of yield* socket.dumpSteps(listSets(family, table), what, decodeSet)) {
    if (set.isDynamic) maps.set(set.name, 0);
    if (set.isAnonymous || set.isDynamic) continue;
    const lists = yield* socket.dumpSteps(listElements(family, table, set.name), what, (body) =>
      decodeElements(body).map(hashOf),
    );
    // While it resizes a set, the kernel may list an element twice, and in any order.
    const sorted = Float64Array.from(lists.flat()).sort();
    const distinct = sorted.filter((hash, at) => hash !== sorted[at - 1]);
    maps.set(set.name, distinct.length);
    digest.update(distinct);
  }
  return { chains, maps, digest: digest.digest('hex') };
}

/** 48 bits of a hash, as a number that sorts fast. */
function hashOf(element: Buffer): number {
  return createHash('sha1').update(element).digest().readUIntLE(0, 6);
}
