import { test } from 'node:test';
import { assertCommitSeeds } from '../batch/assert-commit-seeds.ts';

test('30 seconds of scenarios derived from the commit keep their data', (t) =>
  assertCommitSeeds(t, 'data', 0.5));
