// The secrets that are newer than a copy of data. A database keeps its password in its volume, so an older copy has the old one.

import { STACK_LABEL } from '../../../common/api/stacks/stack.ts';
import { truncatedList } from '../../../common/base/text.ts';
import { containersIn } from '../../../common/workloads/tasks/containers.ts';
import type { Secret, Service, Task } from '../../../proto/gen/swarm/objects.ts';
import type { TaskSpec } from '../../../proto/gen/swarm/specs.ts';
import { StackRevision_State as RevisionState } from '../../../proto/gen/swarm/stacks.ts';
import { namedFile, versionIn } from '../../model/file-versions.ts';
import { createdAt } from '../../model/meta.ts';
import { owningStack } from '../../model/owners.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { contentOf, findStack } from '../../model/specs/stack-content.ts';
import { mayBeRunning, stateSince } from '../../model/tasks/tasks.ts';
import { usesOf } from '../../model/volumes/claims.ts';
import { mayOverlap, namedMounts } from '../../model/volumes/named-mounts.ts';
import { volumeOwnership } from '../../model/volumes/ownership.ts';
import type { ReadTx } from '../../store/types.ts';

export interface OlderCopy {
  readonly kind: 'backup' | 'standby copy';
  readonly volumes: readonly string[];
  /** Undefined for another cluster's backup, about which this cluster's history says nothing. */
  readonly takenAtMs: number | undefined;
}

interface Change {
  readonly subject: string;
  readonly isCertain: boolean;
}

/** What a service ran when the copy was taken. */
interface PastSpec {
  readonly spec: TaskSpec;
  /** A revision does not record `secret rotate`. */
  readonly source: 'task' | 'revision';
}

const NAMES_SHOWN = 10;
const CREDENTIAL_NAME = /PASSW(OR)?D|PASSPHRASE|(^|_)(PASS|PWD|SECRET|KEY|TOKEN|SALT|AUTH)(_|$)/i;

/** At most one warning, for the volumes' owner. It has names only, never a value or a digest. */
export function changedSecretWarnings(tx: ReadTx, copy: OlderCopy): string[] {
  const changes = servicesMounting(tx, copy.volumes).flatMap((one) => changesOf(tx, one, copy));
  if (changes.length === 0) return [];
  const certain = new Set(changes.filter((one) => one.isCertain).map((one) => one.subject));
  const possible = new Set(changes.map((one) => one.subject).filter((one) => !certain.has(one)));
  const clause = (subjects: Set<string>, verb: string): string[] =>
    subjects.size > 0 ? [`${truncatedList([...subjects].sort(), NAMES_SHOWN)} ${verb}`] : [];
  const what = [...clause(certain, 'changed'), ...clause(possible, 'may have changed')];
  return [
    `${what.join(', and ')} since the ${copy.kind} of ${copy.volumes.join(', ')} was taken. ` +
      'Data that holds an old password or needs an old key does not work with the new one: ' +
      'afterwards, repeat the change in the application, or give the services the old value again.',
  ];
}

function servicesMounting(tx: ReadTx, volumes: readonly string[]): Service[] {
  // No spec names a slot volume.
  const claims = volumes.flatMap((volume) => tx.find('claim', { volume }));
  const pinned = new Set(claims.flatMap((one) => usesOf(tx, one)).map(({ service }) => service.id));
  return [...tx.all('service')].filter(
    ({ id, spec }) =>
      pinned.has(id) ||
      namedMounts(spec).some(({ key }) => volumes.some((name) => mayOverlap(key, name))),
  );
}

function changesOf(tx: ReadTx, service: Service, { volumes, takenAtMs }: OlderCopy): Change[] {
  const spec = service.spec?.task;
  const stack = owningStack('service', service);
  // Comparing values would tell the volume's owner about those of another stack.
  const mayCompare = volumes.every((name) => (volumeOwnership(tx, name)?.stack ?? stack) === stack);
  const past = mayCompare && takenAtMs !== undefined ? specAt(tx, service, takenAtMs) : undefined;
  const [before, after] = [secretsByFile(past?.spec), secretsByFile(spec)];
  const dropped = [...before].filter(([file]) => !after.has(file)).map(([, name]) => name);
  const secrets = [...after].flatMap(([file, name]): Change[] => {
    const [secret] = tx.find('secret', { name });
    if (!secret) return [];
    const { base, version } = versionIn(secret);
    const subject = `secret ${base}`;
    if (takenAtMs === undefined) return [{ subject, isCertain: false }];
    if (!past || (past.source === 'revision' && isRotated(secret)))
      return createdAt(secret) > takenAtMs ? [{ subject, isCertain: version > 1 }] : [];
    // A secret in a new file matters only if it may stand in for a dropped one.
    const former = before.get(file);
    const candidates = former ? [former] : dropped;
    const isSame = (old: string): boolean => hadValueOf(tx, old, secret, takenAtMs);
    if (candidates.length === 0 || candidates.some(isSame)) return [];
    return [{ subject, isCertain: former !== undefined && former !== name }];
  });
  const variables = changedVariables(past?.spec, spec).map((name) => ({
    subject: `variable ${name} of ${nameOf(service.spec)}`,
    isCertain: true,
  }));
  return [...secrets, ...variables];
}

/** From a task that ran at that time, or else from the stack's revisions. Both histories are short. */
function specAt(tx: ReadTx, service: Service, time: number): PastSpec | undefined {
  const ranThen = (task: Task): boolean =>
    createdAt(task) <= time && (mayBeRunning(task) || stateSince(task) >= time);
  const [task] = tx
    .find('task', { serviceId: service.id })
    .filter(ranThen)
    .sort((a, b) => createdAt(a) - createdAt(b));
  if (task?.spec) return { spec: task.spec, source: 'task' };
  const revision = findStack(tx, owningStack('service', service) ?? '')?.revisions.findLast(
    (one) => one.state === RevisionState.DEPLOYED && Number(one.createdAt) <= time,
  );
  const spec = contentOf(tx, revision)
    .entries.map((entry) => entry.service?.spec)
    .find((one) => nameOf(one) === nameOf(service.spec))?.task;
  return spec && { spec, source: 'revision' };
}

function isRotated(secret: Secret): boolean {
  return versionIn(secret).version > 1 && namedFile(secret).labels[STACK_LABEL] === undefined;
}

/** False if the secret that had the name at that time is gone. */
function hadValueOf(tx: ReadTx, name: string, { spec }: Secret, time: number): boolean {
  return tx
    .find('secret', { name })
    .some((old) => createdAt(old) <= time && spec && old.spec?.data.equals(spec.data));
}

/** The secrets' names, by container and file. */
function secretsByFile(spec: TaskSpec | undefined): Map<string, string> {
  return new Map(
    containersIn(spec).flatMap(({ secrets }, index) =>
      secrets.map(({ file, secretName }) => [`${index}/${file?.name}`, secretName]),
    ),
  );
}

/** The variables that are named like credentials, and have lost their value. */
function changedVariables(before: TaskSpec | undefined, after: TaskSpec | undefined): string[] {
  const current = new Set(containersIn(after).flatMap(({ env }) => env));
  return containersIn(before)
    .flatMap(({ env }) => env)
    .filter((entry) => entry.includes('=') && !current.has(entry))
    .map((entry) => entry.slice(0, entry.indexOf('=')))
    .filter((name) => CREDENTIAL_NAME.test(name) && !name.endsWith('_FILE'));
}
