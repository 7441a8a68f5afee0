import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StackObject, StackRevision } from '../../../common/api/stacks/stack.ts';
import { outcomeOf } from '../../../swarmctl/stack/deploy/outcome.ts';

test('a rollback is advised, unless one has just failed', () => {
  const stack = { Name: 'shop', Revision: 2, State: 'failed' } as StackObject;
  const advises = (second: object, paused: string[]) => {
    const revisions = [
      { Revision: 1, State: 'deployed' },
      { Revision: 2, ...second },
    ] as StackRevision[];
    return outcomeOf(stack, revisions, 2, { completed: [], paused }).includes('stack rollback');
  };
  assert.deepEqual(
    [advises({}, []), advises({}, ['web']), advises({ RollbackOf: 1 }, [])],
    [true, false, false],
  );
  const verified = [
    { Revision: 2, State: 'deployed', RollbackOf: 1 },
  ] as unknown as StackRevision[];
  assert.doesNotMatch(
    outcomeOf(stack, verified, 2, { completed: [], paused: [] }),
    /backup|rollback/,
  );
});
