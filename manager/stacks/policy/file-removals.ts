// Revisions refer to secrets and configs by name. If a caller could remove one, a rollback would give
// its replacement to a service that the caller cannot change.

import { STACK_LABEL } from '../../../common/api/stacks/stack.ts';
import type { Steps } from '../../../common/async/time-slices.ts';
import { VERSION_OF_LABEL } from '../../../common/workloads/file-versions.ts';
import type { ConfigSpec } from '../../../proto/gen/swarm/specs.ts';
import {
  StackRevision_State as RevisionState,
  type StackFile,
} from '../../../proto/gen/swarm/stacks.ts';
import type { Actor } from '../../admission/policy/authorize.ts';
import { judge } from '../../admission/policy/judge.ts';
import { refuseViolations } from '../../admission/policy/refusals.ts';
import { type Scope, scopeOf } from '../../admission/policy/scope.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { contentOf, serviceOf } from '../../model/specs/stack-content.ts';
import type { FileKind } from '../../store/types.ts';
import { fileKey } from '../files.ts';
import { filesOf } from '../revisions.ts';

/** These decide which stack's removal or garbage collection deletes a file. */
const LIFETIME_LABELS = [STACK_LABEL, VERSION_OF_LABEL];

export function* authorizeFileRemoval(
  { tx, caller }: Actor,
  kind: FileKind,
  id: string,
  verb = 'remove',
): Steps {
  const file = tx.get(kind, id);
  if (!file) return;
  const name = nameOf(file.spec);
  const violations = yield* revisionUseViolations(scopeOf(tx, caller), [{ kind, name }]);
  refuseViolations(caller, `${verb} ${kind} ${name}`, violations);
}

/** A move to another stack or series counts as a removal. */
export function* authorizeFileMove(
  actor: Actor,
  kind: FileKind,
  id: string,
  spec: ConfigSpec | undefined,
): Steps {
  const before = actor.tx.get(kind, id)?.spec?.annotations?.labels;
  if (LIFETIME_LABELS.some((label) => before?.[label] !== spec?.annotations?.labels[label]))
    yield* authorizeFileRemoval(actor, kind, id, 'relabel');
}

/** Why the caller may not remove `files`. The revisions of `removedStack` go with them. */
export function* revisionUseViolations(
  scope: Scope,
  files: readonly StackFile[],
  removedStack?: string,
): Steps<string[]> {
  if (files.length === 0) return [];
  const { tx } = scope;
  const byKey = new Map(files.map((file) => [fileKey(file.kind, file.name.toLowerCase()), file]));
  const stacks = [...tx.all('stack')].filter(({ spec }) => nameOf(spec) !== removedStack);
  for (const revision of stacks.flatMap(({ revisions }) => revisions)) {
    for (const service of contentOf(tx, revision).entries.map(serviceOf)) {
      yield;
      const { spec } = service;
      const file = filesOf(service)
        .map((key) => byKey.get(key.toLowerCase()))
        .find(Boolean);
      // A rollback runs no pre-start steps, but a rollout under way does.
      const preStart = revision.state === RevisionState.DEPLOYING ? service.preStart : [];
      if (!file || !spec) continue;
      if (judge(scope, { kind: 'service', spec, preStart, stored: spec }).length === 0) continue;
      return [
        `a revision of service ${nameOf(spec)}, which the role cannot deploy, uses ${file.kind} ${file.name}`,
      ];
    }
  }
  return [];
}
