// The owner of an object that an earlier release stored. Pure.

import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import type { Config, Network } from '../../../proto/gen/swarm/objects.ts';
import type { Owner } from '../../../proto/gen/swarm/owners.ts';
import { labelledVersions, storedVersions, versionIn } from '../../model/file-versions.ts';
import { isIngress, isOverlay } from '../../model/networks/networks.ts';
import {
  describeOwner,
  isUsableBy,
  type OwnedKind,
  type OwnedObject,
  ownerRecordOf,
  ownershipOf,
  owningStack,
  stacksUsing,
} from '../../model/owners.ts';
import { nameOf } from '../../model/specs/specs.ts';
import type { FileKind, ReadTx } from '../../store/types.ts';

/**
 * The label decides, as it did before, so no caller gains or loses access. Evidence against the label is
 * recorded for the admins. `stacks` has the stacks' names by their lower case.
 */
export function derivedOwner(
  tx: ReadTx,
  kind: OwnedKind,
  object: OwnedObject,
  stacks: ReadonlyMap<string, readonly string[]>,
): Owner {
  const owner = ownerRecordOf(kind, object);
  const detached =
    kind === 'secret' || kind === 'config' ? foreignSeries(tx, kind, object as Config) : undefined;
  const doubts = [
    detached,
    foreignUse(tx, kind, object),
    foreignName(nameOf(object.spec), owner.stack, stacks),
  ];
  return { ...owner, isDetached: Boolean(detached), undecided: doubts.filter(Boolean).join('; ') };
}

function foreignSeries(tx: ReadTx, kind: FileKind, file: Config): string | undefined {
  const { base } = versionIn(file);
  const [latest] = storedVersions(tx, kind, base);
  const stack = latest && owningStack('config', latest);
  if (!latest || stack === owningStack('config', file)) return undefined;
  if (!labelledVersions(tx, kind, base).some(({ id }) => id === file.id)) return undefined;
  return `it is labelled as a version of ${base}, which belongs to ${describeOwner(stack)}`;
}

function foreignUse(tx: ReadTx, kind: OwnedKind, object: OwnedObject): string | undefined {
  if (kind === 'service' || (kind === 'network' && isNodeNetwork(object as Network)))
    return undefined;
  const ownership = ownershipOf<OwnedKind>(kind, object);
  const [first, ...others] = [...stacksUsing(tx, kind, object.id)]
    .filter((stack) => stack !== undefined && !isUsableBy(ownership, stack))
    .sort();
  if (first === undefined) return undefined;
  // The label of an unmanaged stack can be of any length.
  const name = first.slice(0, CLUSTER_LIMITS.fileName.max);
  const more = others.length > 0 ? ` and ${others.length} more` : '';
  return `it is used by stack ${name}${more} without being shared`;
}

function foreignName(
  name: string,
  stack: string,
  stacks: ReadonlyMap<string, readonly string[]>,
): string | undefined {
  if (stack === '') return undefined;
  for (let end = name.lastIndexOf('_'); end > 0; end = name.lastIndexOf('_', end - 1)) {
    const prefix = name.slice(0, end);
    if (prefix === stack) return undefined;
    const rival = stacks.get(prefix.toLowerCase())?.find((other) => other !== stack);
    if (rival) return `its name is reserved for stack ${rival}`;
  }
  return undefined;
}

function isNodeNetwork(network: Network): boolean {
  return isIngress(network) || !isOverlay(network);
}
