import { test } from 'node:test';
import { assertCommitSeeds } from './batch/assert-commit-seeds.ts';

test('one minute of seeds derived from the commit passes with all faults', (t) =>
  assertCommitSeeds(t, 'all', 1));
