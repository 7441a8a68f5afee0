import { keptCopyOf } from '../../../../common/data/kept-copies.ts';
import { isBindName, isStale } from '../../../../common/data/volume-stamp.ts';
import type { ApiComponents } from '../../components.ts';

/** `lastCopyWarnings` for a node without the store. Its disk does not say what other nodes have. */
export async function localCopyWarnings({
  node,
  standbyVolumes,
}: ApiComponents): Promise<string[]> {
  const { hostname } = node.systemInfo();
  const { volumes } = node.engine;
  const homes = volumes.stamps.inventory().flatMap(({ name, stamp }) => {
    if (!stamp || stamp.isRemote || isStale(stamp) || volumes.stamps.missing.has(name)) return [];
    if (keptCopyOf(stamp))
      return `${hostname} has ${name}, a replaced copy of volume ${keptCopyOf(stamp)} and not the live one: see "swarmctl volume kept" on a manager`;
    const users = [...new Set(stamp.users.map(({ service }) => service))].sort().join(', ');
    const used = users && ` (used by ${users})`;
    if (!isBindName(name))
      return `${hostname} has the only current copy of volume ${name}${used}: first run "swarmctl volume move ${hostname}/${name} --to NODE" on a manager`;
    if (!stamp.users.some(({ isPinned }) => isPinned)) return [];
    return `${hostname} has the only copy of bind source ${name}${used}: first copy its files to another node`;
  });
  const copies = ((await standbyVolumes?.()) ?? []).map(
    (name) =>
      `${hostname} has the standby copy of volume ${name}, which is the last copy if its home is lost: in that case, first run "swarmctl volume promote ${name}" on a manager`,
  );
  return [...homes.sort(), ...copies.sort()];
}
