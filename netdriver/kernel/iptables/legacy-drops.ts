import type { Namespaces } from '../namespaces.ts';
import type { ProgramRunner } from '../process/programs.ts';
import type { DropCount, Netns } from '../types.ts';
import { legacyTables } from './legacy-tables.ts';

const RULE = /^-A (\S+) (.*)-c (\d+) \d+ (-j (?:DROP|REJECT)\b.*)$/;
const POLICY = /^-P (\S+) DROP -c (\d+) \d+$/;

/** The dropping rules and policies of iptables-legacy. Empty if the program or its tables are missing. */
export async function legacyDrops(
  { namespaces, programs }: { readonly namespaces: Namespaces; readonly programs: ProgramRunner },
  netns: Netns,
): Promise<DropCount[]> {
  const tables = (['ip', 'ip6'] as const).flatMap((family) =>
    namespaces
      .inside(netns, () => legacyTables(family))
      .map((table) => ({ program: `${family}tables-legacy`, table })),
  );
  const drops: DropCount[] = [];
  // Sequential, because the calls share a lock. The nat table cannot drop.
  for (const { program, table } of tables.filter((one) => one.table !== 'nat')) {
    const command = [program, '-w', '-t', table, '-S', '-v'];
    const text = await programs.run(netns, command).catch(() => '');
    drops.push(...parseDrops(text, table === 'filter' ? program : `table ${table} of ${program}`));
  }
  return drops;
}

/** Parses the output of `iptables -S -v`. */
export function parseDrops(text: string, owner = 'iptables-legacy'): DropCount[] {
  return text.split('\n').flatMap((line): DropCount[] => {
    const [, chain, match = '', packets, target] = RULE.exec(line) ?? [];
    const [, base, dropped] = POLICY.exec(line) ?? [];
    const name = (text = '') => `chain ${text} of ${owner}`;
    if (chain) {
      return [{ by: { chain: name(chain), rule: `${match}${target}` }, packets: Number(packets) }];
    }
    return base ? [{ by: { chain: name(base), rule: '' }, packets: Number(dropped) }] : [];
  });
}
