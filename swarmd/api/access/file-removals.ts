// Revisions refer to secrets and configs by name. If a caller could remove one, a rollback would give
// its replacement to a service that the caller cannot change.
import {
  contentOf,
  fileKey,
  filesOf,
  judge,
  type ReadTx,
  type Subject,
} from '../../../manager/index.ts';
import type { Config, Secret } from '../../../proto/gen/swarm/objects.ts';
import { requireManager } from '../guards.ts';
import { type Access, scopeFor } from './access.ts';

type FileKind = 'secret' | 'config';
type File = readonly [kind: FileKind, object: Secret | Config | undefined];

interface Use {
  readonly subject: Subject;
  /** `config NAME` */
  readonly file: string;
}

/** Why the caller may not remove a secret or config. */
export function fileRemovalViolations(
  access: Access,
  kind: FileKind,
  id: string,
): Promise<string[]> {
  return violationsOf(access, (tx) => usesOf(tx, [[kind, tx.get(kind, id)]]));
}

/** Why the caller may not remove a stack's secrets and configs. Its own revisions go with them. */
export function stackRemovalViolations(access: Access, stack: string): Promise<string[]> {
  return violationsOf(access, (tx) => {
    const files = (['secret', 'config'] as const).flatMap((kind) =>
      tx.find(kind, { stack }).map((object): File => [kind, object]),
    );
    return usesOf(tx, files, stack);
  });
}

async function violationsOf(access: Access, find: (tx: ReadTx) => Use[]): Promise<string[]> {
  const uses = await requireManager(access.node).read(find);
  const scope = await scopeFor(
    access,
    uses.map(({ subject }) => subject),
  );
  const use = uses.find(({ subject }) => judge(scope, subject).length > 0);
  if (!use) return [];
  const service = use.subject.spec.annotations?.name;
  return [`a revision of service ${service}, which the role cannot deploy, uses ${use.file}`];
}

/** The services that refer to any of `files` in a stack revision. */
function usesOf(tx: ReadTx, files: readonly File[], exceptStack?: string): Use[] {
  if (files.length === 0) return [];
  const byKey = new Map(
    files.map(([kind, object]) => {
      const name = object?.spec?.annotations?.name ?? '';
      return [fileKey(kind, name.toLowerCase()), `${kind} ${name}`];
    }),
  );
  return [...tx.all('stack')]
    .filter(({ spec }) => spec?.annotations?.name !== exceptStack)
    .flatMap(({ revisions }) => revisions)
    .flatMap((revision) => contentOf(tx, revision).entries)
    .flatMap(({ service }): Use[] => {
      if (!service?.spec) return [];
      const file = filesOf(service)
        .map((key) => byKey.get(key.toLowerCase()))
        .find(Boolean);
      // Without its pre-start steps, which a rollback does not run.
      const subject: Subject = { kind: 'service', spec: service.spec, stored: service.spec };
      return file ? [{ subject, file }] : [];
    });
}
