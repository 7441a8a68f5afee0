import type { NetlinkRequest } from '../netlink/message.ts';
import type { Family } from '../netlink/nftables.ts';
import {
  addChain,
  addIfnameSet,
  addRule,
  addTable,
  changeElements,
  deleteChain,
  flushChain,
  type Table,
} from '../netlink/nftables-changes.ts';
import { encodeElements } from './encode-elements.ts';
import { encodeRule } from './encode-rule.ts';
import type { RuleText } from './rule-text.ts';

/** Keeps the encoding to a few milliseconds, and the transaction within a socket's send buffer. */
const SCRIPT_LENGTH_MAX = 32 * 1024;
/** `VERB KIND FAMILY TABLE [NAME [REST]]` */
const COMMAND = /^(\w+ \w+) (ip|ip6|bridge) ([\w.-]+)(?: ([\w.-]+)(?: (.*))?)?$/;
const NAT_OUTPUT = /^\{ type nat hook output priority (-?\d+); policy accept; \}$/;
const NF_INET_LOCAL_OUT = 3;

/**
 * Encodes the scripts that every task start or stop causes as one netlink transaction, which costs a
 * tenth of running nft. Undefined if the script has any other command. The transaction fails if a set that
 * it declares does not exist yet: only nft knows how to create those.
 */
export function encodeScript(script: RuleText): NetlinkRequest[] | undefined {
  if (script.length > SCRIPT_LENGTH_MAX) return undefined;
  const encoder = new ScriptEncoder();
  const requests: NetlinkRequest[] = [];
  for (const line of script.split('\n')) {
    if (line === '' || line.startsWith('list set ')) continue;
    const request = encoder.encode(line);
    if (!request) return undefined;
    requests.push(request);
  }
  return requests.length > 0 ? requests : undefined;
}

class ScriptEncoder {
  /** The declarations of the script's sets and maps, by `family table name`. */
  readonly #types = new Map<string, string>();

  encode(line: string): NetlinkRequest | undefined {
    const [, command, family, tableName = '', name = '', rest = ''] = COMMAND.exec(line) ?? [];
    const table: Table = { family: family as Family, name: tableName };
    const key = `${family} ${tableName} ${name}`;
    switch (command) {
      case 'add table':
        return name ? undefined : addTable(table);
      case 'add set':
      case 'add map':
        this.#types.set(key, rest);
        if (rest === '{ type ifname; }') return addIfnameSet(table, name);
        return changeElements('add', table, name, []);
      case 'add element':
      case 'delete element': {
        const elements = encodeElements(this.#types.get(key) ?? '', rest);
        const verb = command === 'add element' ? 'add' : 'delete';
        return elements && changeElements(verb, table, name, elements);
      }
      case 'add chain':
        return encodeChain(table, name, rest);
      case 'flush chain':
        return rest ? undefined : flushChain(table, name);
      case 'delete chain':
        return rest ? undefined : deleteChain(table, name);
      case 'add rule': {
        const expressions = encodeRule(table.family, rest);
        return expressions && addRule(table, name, expressions);
      }
      default:
        return undefined;
    }
  }
}

function encodeChain(table: Table, name: string, hook: string): NetlinkRequest | undefined {
  if (!hook) return addChain(table, name);
  const [, priority] = NAT_OUTPUT.exec(hook) ?? [];
  if (priority === undefined) return undefined;
  const number = NF_INET_LOCAL_OUT;
  return addChain(table, name, { type: 'nat', number, priority: Number(priority) });
}
