// What the stored revisions of a stack contain.

import type { Steps } from '../../../common/async/time-slices.ts';
import {
  StackEntry_Action as Action,
  type Stack,
  type StackContent,
  type StackEntry,
  type StackRevision,
  type StackService,
  Stack_State as State,
} from '../../../proto/gen/swarm/stacks.ts';
import type { ReadTx } from '../../store/types.ts';
import { nameOf } from './specs.ts';

export function findStack(tx: ReadTx, name: string): Stack | undefined {
  return tx.find('stack', { name }).find(({ spec }) => spec?.annotations?.name === name);
}

export function partIds({ id, parts }: StackRevision): string[] {
  return Array.from({ length: parts }, (_, index) => `${id}/${index}`);
}

export function contentOf(tx: ReadTx, revision: StackRevision | undefined): StackContent {
  const parts = (revision ? partIds(revision) : []).flatMap(
    (id) => tx.get('stackPart', id)?.content ?? [],
  );
  return {
    entries: parts.flatMap(({ entries }) => entries),
    networks: parts.flatMap(({ networks }) => networks),
    files: parts.flatMap(({ files }) => files),
    changes: parts.flatMap(({ changes }) => changes),
  };
}

export function serviceOf({ service }: StackEntry): StackService {
  return service as StackService;
}

/** By name. A revision records no dependencies of the services that it skips, so earlier ones count. */
export function* declaredServices(tx: ReadTx, stack: string): Steps<Map<string, StackService>> {
  const declared = new Map<string, StackService>();
  for (const revision of findStack(tx, stack)?.revisions.toReversed() ?? []) {
    const { entries } = contentOf(tx, revision);
    for (const entry of entries) {
      const name = nameOf(entry.service?.spec);
      if (entry.action !== Action.KEEP && !declared.has(name)) declared.set(name, serviceOf(entry));
    }
    if (entries.every(({ service }) => declared.has(nameOf(service?.spec)))) break;
    yield;
  }
  return declared;
}

/** A deploy, rollback or removal has not ended yet. */
export function isUnderWay(stack: Stack | undefined): boolean {
  const state = stack?.state;
  return state === State.DEPLOYING || state === State.ROLLING_BACK || state === State.REMOVING;
}
