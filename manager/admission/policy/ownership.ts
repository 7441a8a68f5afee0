// Whose object a write changes, and which secrets and configs a workload may use.

import { STACK_LABEL } from '../../../common/api/stacks/stack.ts';
import { isVersionName, versionOf } from '../../../common/workloads/file-versions.ts';
import type { Annotations } from '../../../proto/gen/swarm/types.ts';
import { storedVersions } from '../../model/file-versions.ts';
import { describeOwner, type OwnedKind, ownershipOf, owningStack } from '../../model/owners.ts';
import { resolveOwned } from '../../model/resolve-owned.ts';
import type { FileKind } from '../../store/types.ts';
import { accessViolations, type Context, nameViolations, owns, type Scope } from './scope.ts';

interface Write {
  readonly kind: OwnedKind;
  readonly spec: { readonly annotations?: Annotations | undefined };
  readonly id?: string | undefined;
}

interface WriteOwnership {
  readonly context: Context;
  /** Of the caller's object or series that the write continues. Its labels may stay. */
  readonly stored?: Annotations | undefined;
  readonly violations: readonly string[];
}

/** A stored object or series is judged in its owner's stack, and a new one in that of its label. */
export function judgeOwnership(scope: Scope, write: Write): WriteOwnership {
  const { tx, caller } = scope;
  const { kind, id, spec } = write;
  const { name = '', labels = {} } = spec.annotations ?? {};
  const label = labels[STACK_LABEL];
  const isFile = kind === 'secret' || kind === 'config';
  const base = isFile ? versionOf({ name, labels }).base : name;
  const latest = isFile ? storedVersions(tx, kind, base)[0] : undefined;
  const existing = id === undefined ? tx.find(kind, { name })[0] : tx.get(kind, id);
  const object = existing ?? latest;
  const stack = object && caller.Stacks ? owningStack(kind, object) : label;
  const context = { ...scope, name, labels, stack };
  if (!owns(scope, stack)) {
    const violation = object
      ? `${kind} ${existing ? name : base} belongs to ${describeOwner(stack)}`
      : `it needs the label ${STACK_LABEL} with the value ${caller.Stacks?.join(' or ')}`;
    return { context, violations: [violation] };
  }
  const stored = object?.spec?.annotations;
  const violations: string[] = [];
  if (!label && stored?.labels[STACK_LABEL] && caller.Stacks) {
    violations.push(`it needs the label ${STACK_LABEL} with the value ${stack}`);
  }
  const isOwnName = existing || (latest && (name === base || isVersionName(base, name)));
  if (!isOwnName) violations.push(...nameViolations(context, `the ${kind}`, name));
  if (base !== name && base !== (stored && versionOf(stored).base)) {
    violations.push(...seriesViolations(context, kind as FileKind, base));
  }
  return { context, stored, violations };
}

/** Judges each object that a reference may mean: a client sends an ID, and a stack a name. */
export function* fileViolations(
  context: Context,
  kind: FileKind,
  id: string,
  name: string,
): Iterable<string> {
  const { tx, stack } = context;
  const what = `${kind} ${name}`;
  const resolved = resolveOwned(tx, stack, kind, name)?.object;
  const files = new Set([tx.get(kind, id), tx.find(kind, { name })[0], resolved]);
  files.delete(undefined);
  if (files.size === 0) yield* nameViolations(context, what, name);
  for (const file of files)
    if (file) yield* accessViolations(context, what, ownershipOf(kind, file));
}

/** A later version cannot start a series: it would take a name that no list of secrets shows. */
function* seriesViolations(context: Context, kind: FileKind, base: string): Iterable<string> {
  if (!context.caller.Stacks) return;
  const [latest] = storedVersions(context.tx, kind, base);
  const owner = latest && owningStack('config', latest);
  if (!latest) yield `it is a version of ${kind} ${base}, which does not exist`;
  else if (!owns(context, owner)) yield `${kind} ${base} belongs to ${describeOwner(owner)}`;
}
