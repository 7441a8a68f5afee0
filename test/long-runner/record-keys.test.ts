import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fakeCheckout, LAB_TEST, UNIT_TEST } from './fake-checkout.ts';
import { type Conditions, recordKeys, whyUnrecorded } from './record-keys.ts';

const BOTH = [LAB_TEST, UNIT_TEST];

function keys(changes: Record<string, string>, conditions: Partial<Conditions>): string[] {
  const { graph, tests } = fakeCheckout(changes);
  return tests.map(recordKeys(graph, { env: {}, platform: 'linux', ...conditions }));
}

/** The tests whose keys change. */
function invalidated(
  changes: Record<string, string>,
  conditions: Partial<Conditions> = {},
): string[] {
  const [before, after] = [keys({}, {}), keys(changes, conditions)];
  return BOTH.filter((_, index) => before[index] !== after[index]);
}

test('any change of the product changes every key', () => {
  for (const path of [
    'common/unused.ts',
    'package-lock.json',
    'cluster.sh',
    'packaging/new.sh',
    'new-module/a.ts',
  ])
    assert.deepEqual(invalidated({ [path]: 'edited' }), BOTH, path);
});

test('other files change only the keys of the tests that use them', () => {
  for (const path of [
    LAB_TEST,
    'test/e2e/lab.ts',
    'test/support/write-programs.ts',
    'docs/cron.md',
  ])
    assert.deepEqual(invalidated({ [path]: 'edited' }), [LAB_TEST], path);
  for (const path of ['README.md', 'docs/other.md', 'test/unit/new.test.ts', '.ci/run'])
    assert.deepEqual(invalidated({ [path]: 'edited' }), [], path);
});

test('the platform and the variables that a test can see are part of its key', () => {
  assert.deepEqual(invalidated({}, { platform: 'another kernel' }), BOTH);
  assert.deepEqual(invalidated({}, { env: { SWARM_E2E_IPV6: '1' } }), BOTH);
  assert.deepEqual(invalidated({}, { env: { SEEDS: '1' } }), [UNIT_TEST]);
  assert.deepEqual(invalidated({}, { env: { PATH: '/bin', SWARM_LAB: 'a', EDITOR: 'ed' } }), []);
});

test('a run of some rows or names, or of other programs, does not use the record', () => {
  assert.equal(whyUnrecorded({ SWARM_E2E_IPV6: '1' }, ['--import', 'tsx']), undefined);
  for (const name of ['SWARM_MISHAPS', 'SWARM_TEST_CHECKOUT'])
    assert.equal(whyUnrecorded({ [name]: 'x' }, []), name);
  assert.equal(whyUnrecorded({ NODE_OPTIONS: '--test-only' }, []), '--test-only');
  assert.equal(whyUnrecorded({}, ['--test-name-pattern=a']), '--test-name-pattern');
});
