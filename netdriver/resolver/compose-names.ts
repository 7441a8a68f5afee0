// Compose names a container PROJECT-SERVICE-N, and configurations use that name. It is derived
// here, because an alias in the spec could not name one replica, and would replace running tasks.

import type { StackNames } from '../../proto/gen/swarm/dns.ts';
import { addressTable, type NameTable } from './name-table.ts';
import { FULL_NAMES, type NetworkTable } from './selections.ts';
import { StackScope } from './stack-scope.ts';

/** The tables that answer such a name like `N.PROJECT_SERVICE`. `name` is in lower case. */
export function composeNameTables(
  name: string,
  networks: readonly NetworkTable[],
  stack: StackNames | undefined,
): NameTable[] {
  const [, stem = '', slot] = /^([\w-]+)-(\d+)$/.exec(name) ?? [];
  const scope = stack && StackScope.of(stack);
  // An alias or a hostname of the stack never falls through to another stack.
  if (!slot || scope?.declaration(name)) return [];
  // Any hyphen may be the one that ends the project's name.
  const services = Array.from(
    stem.matchAll(/-/g),
    ({ index }) => `${stem.slice(0, index)}_${stem.slice(index + 1)}`,
  );
  const own = services.find((one) => scope?.declaration(one) === 'full-name');
  for (const service of own ? [own] : services) {
    const tables = networks.flatMap((network) => {
      const addresses = network.select(FULL_NAMES).addresses.get(`${slot}.${service}`);
      return addresses ? [addressTable(network, [[name, addresses]])] : [];
    });
    if (tables.length > 0) return tables;
  }
  return [];
}
