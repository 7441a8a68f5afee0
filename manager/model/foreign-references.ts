// Admins may use any stack's networks, secrets and configs, but must hear of it: that stack's
// deployers control them, and may have taken a name that the admin meant for something else.

import { containersIn } from '../../common/workloads/tasks/containers.ts';
import type { ContainerSpec, ServiceSpec } from '../../proto/gen/swarm/specs.ts';
import type { ReadTx } from '../store/types.ts';
import { type SharedKind, stacksUsing } from './owners.ts';
import { type Resolved, resolveOwned } from './resolve-owned.ts';
import { routeSecretsOf } from './routes/hosts.ts';
import { nameOf, networksOf } from './specs/specs.ts';

interface Workload {
  readonly spec?: ServiceSpec | undefined;
  readonly preStart?: readonly ContainerSpec[];
}

/** The other stacks' objects that `stack` would start to use, although they are not shared with it. */
export function* foreignReferences(
  tx: ReadTx,
  stack: string,
  workload: Workload,
): Iterable<Resolved<SharedKind> & { readonly kind: SharedKind }> {
  for (const [kind, name] of referencesOf(tx, workload)) {
    const found = resolveOwned(tx, stack, kind, name);
    if (!found?.stack || found.isUsable) continue;
    if (!stacksUsing(tx, kind, found.object.id).has(stack)) yield { ...found, kind };
  }
}

export function foreignWarnings(tx: ReadTx, stack: string, workload: Workload): string[] {
  return Array.from(foreignReferences(tx, stack, workload), ({ kind, object, stack: owner }) => {
    const what = `${kind} ${nameOf(object.spec)}`;
    return `${what} belongs to stack ${owner}, whose deployers control it: if that is intended, run "swarmctl owner share ${what} ${stack}"`;
  });
}

/** A spec names exact versions. They go by ID here, because the first has the name of its series. */
function* referencesOf(
  tx: ReadTx,
  { spec, preStart = [] }: Workload,
): Iterable<[SharedKind, string]> {
  const exact = (kind: SharedKind, name: string): [SharedKind, string] => [
    kind,
    tx.find(kind, { name })[0]?.id ?? name,
  ];
  for (const { target } of networksOf(spec)) yield ['network', target];
  for (const { name } of routeSecretsOf(spec)) yield exact('secret', name);
  for (const { secrets, configs } of [...containersIn(spec?.task), ...preStart]) {
    for (const { secretName } of secrets) yield exact('secret', secretName);
    for (const { configName } of configs) yield exact('config', configName);
  }
}
