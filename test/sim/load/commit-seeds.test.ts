import { test } from 'node:test';
import { assertCommitSeeds } from '../batch/assert-commit-seeds.ts';

test('canaries and autoscaling keep their invariants for a few seeds derived from the commit', (t) =>
  assertCommitSeeds(t, 'load', 0.08));
