import type { StackState } from '../../common/api/stacks/stack.ts';
import type { Steps } from '../../common/async/time-slices.ts';
import { failedPrecondition, SwarmError } from '../../common/base/errors.ts';
import { CLUSTER_LIMITS } from '../../common/limits/cluster.ts';
import { containersIn } from '../../common/workloads/tasks/containers.ts';
import type { Service } from '../../proto/gen/swarm/objects.ts';
import { NetworkSpec } from '../../proto/gen/swarm/specs.ts';
import {
  StackEntry_Action as Action,
  StackRevision_State as RevisionState,
  type Stack,
  StackChange,
  type StackContent,
  StackEntry,
  StackFile,
  type StackPart,
  type StackRevision,
  type StackService,
  Stack_State as State,
} from '../../proto/gen/swarm/stacks.ts';
import { routeSecretsOf } from '../model/routes/hosts.ts';
import { nameOf } from '../model/specs/specs.ts';
import { contentOf, findStack, serviceOf } from '../model/specs/stack-content.ts';
import { sizeOf } from '../store/encoding/sizes.ts';
import { stackOf } from '../store/index-keys.ts';
import type { ReadTx } from '../store/types.ts';
import { fileKey } from './files.ts';

/** Content that is still being put together. */
export type ContentDraft = { -readonly [K in keyof StackContent]: StackContent[K][number][] };

/** Small enough to encode within a time slice. */
const PART_BYTES = 64 * 1024;

const STATES: Partial<Record<State, StackState>> = {
  [State.DEPLOYING]: 'deploying',
  [State.DEPLOYED]: 'deployed',
  [State.ROLLING_BACK]: 'rolling-back',
  [State.ROLLED_BACK]: 'rolled-back',
  [State.REMOVING]: 'removing',
};

/** Names are unique without regard to case, but the label that marks a stack's objects is exact. */
export function stackState({ state }: Stack): StackState {
  return STATES[state] ?? 'failed';
}

/** The inverse of `contentOf`. */
export function* splitContent(
  stack: string,
  revisionId: string,
  content: StackContent,
): Steps<StackPart[]> {
  const emptySlice = (): ContentDraft => ({ entries: [], networks: [], files: [], changes: [] });
  const slices = [emptySlice()];
  let bytes = 0;
  function* add<T extends object>(
    codec: Parameters<typeof sizeOf<T>>[0],
    items: readonly T[],
    listOf: (slice: ContentDraft) => T[],
  ): Steps {
    for (const item of items) {
      if (bytes > PART_BYTES) {
        slices.push(emptySlice());
        bytes = 0;
      }
      listOf(slices.at(-1) as ContentDraft).push(item);
      bytes += sizeOf(codec, item);
      yield;
    }
  }
  yield* add(StackEntry, content.entries, ({ entries }) => entries);
  yield* add(NetworkSpec, content.networks, ({ networks }) => networks);
  yield* add(StackFile, content.files, ({ files }) => files);
  yield* add(StackChange, content.changes, ({ changes }) => changes);
  return slices.map((slice, index) => ({ id: `${revisionId}/${index}`, stack, content: slice }));
}

/** The history with a new revision. The last successful one stays, however many fail after it. */
export function appendRevision(
  history: readonly StackRevision[],
  next: StackRevision,
): StackRevision[] {
  const ended = history.map((revision) =>
    revision.state === RevisionState.DEPLOYING
      ? { ...revision, state: RevisionState.SUPERSEDED }
      : revision,
  );
  if (ended.length >= CLUSTER_LIMITS.stackRevisions.max) {
    const onDemand = ended.findIndex(({ isOnDemand }) => isOnDemand);
    const oldest = ended[0] === ended.findLast(isSuccessful) ? 1 : 0;
    ended.splice(onDemand >= 0 ? onDemand : oldest, 1);
  }
  return [...ended, next];
}

/** Such a revision changes no running service, so a default rollback skips it and the history drops it first. */
export function deploysOnDemand({ action, service }: StackEntry): boolean {
  return action !== Action.KEEP && service?.isOnDemand === true;
}

/** Revision `number`, or else the last successful one before the current one. Throws if there is none. */
export function rollbackTarget({ revisions, spec }: Stack, number?: number): StackRevision {
  const name = spec?.annotations?.name;
  const target =
    number === undefined
      ? revisions
          .filter(({ isOnDemand }) => !isOnDemand)
          .slice(0, -1)
          .findLast(isSuccessful)
      : revisions.find((revision) => revision.number === number);
  if (target) return target;
  const hint = `List its revisions with "swarmctl stack history ${name}".`;
  throw number === undefined
    ? failedPrecondition(`stack ${name} has no earlier successful revision`, hint)
    : new SwarmError('SWM_NOT_FOUND', `stack ${name} has no revision ${number}`, { hint });
}

/** The names of the services that a revision only recorded, and that its file may have lacked. */
export function orphansOf(tx: ReadTx, stack: Stack, revision: StackRevision): Set<string> {
  const restored = stack.revisions.find(({ number }) => number === revision.rollbackOf);
  if (restored) return orphansOf(tx, stack, restored);
  return orphansIn(contentOf(tx, revision));
}

export function orphansIn({ entries }: StackContent): Set<string> {
  const orphans = entries.filter(({ action, isListed }) => action === Action.KEEP && !isListed);
  return new Set(orphans.map(({ service }) => nameOf(service?.spec)));
}

export function keyOf({ service }: StackEntry): string {
  return service?.key ?? '';
}

/** The keys of the services that must first release a port, data or part of a limit, or take over a route. */
export function holderKeys({ portHolders, dataHolders, admission }: StackEntry): string[] {
  const { limitHolders = [], routeSuccessors = [] } = admission ?? {};
  return [...portHolders, ...dataHolders, ...limitHolders, ...routeSuccessors];
}

export function awaitedKeys(entry: StackEntry): string[] {
  return [...serviceOf(entry).dependsOn.map(({ key }) => key), ...holderKeys(entry)];
}

/** The key that Docker's naming, `<stack>_<key>`, implies. */
export function serviceKey(stack: string, name: string): string {
  return name.startsWith(`${stack}_`) ? name.slice(stack.length + 1) : name;
}

export function networksOf({ spec }: StackService): string[] {
  return [...(spec?.task?.networks ?? []), ...(spec?.networks ?? [])].map(({ target }) => target);
}

/** The `fileKey` of each secret and config of a service, its routes and its pre-start steps. */
export function filesOf({ spec, preStart }: StackService): string[] {
  const mounted = [...containersIn(spec?.task), ...preStart].flatMap(({ secrets, configs }) => [
    ...secrets.map(({ secretName }) => fileKey('secret', secretName)),
    ...configs.map(({ configName }) => fileKey('config', configName)),
  ]);
  return [...mounted, ...routeSecretsOf(spec).map(({ name }) => fileKey('secret', name))];
}

export function isSuccessful({ state }: StackRevision): boolean {
  return state === RevisionState.DEPLOYED;
}

/** A deploy has succeeded after a release of the service failed at `failedAt`, so the file asks for what runs. */
export function isDeployedSince(tx: ReadTx, service: Service, failedAt: Date | undefined): boolean {
  const stack = findStack(tx, stackOf('service', service) ?? '');
  const revision = stack?.revisions.findLast(
    (one) => isSuccessful(one) && !one.rollbackOf && !one.isOnDemand,
  );
  return (revision?.createdAt?.getTime() ?? 0) > (failedAt?.getTime() ?? Infinity);
}
