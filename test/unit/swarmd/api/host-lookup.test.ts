import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FINDING_LIMITS } from '../../../../common/limits/findings.ts';
import { hostLookup } from '../../../../swarmd/api/routes/health/host-lookup.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

test('a missing record differs from a failed lookup', async () => {
  const failWith = (code: string) =>
    hostLookup(new VirtualClock(), () => Promise.reject(Object.assign(new Error(code), { code })))(
      'a.test',
    );
  assert.deepEqual(await failWith('ENOTFOUND'), []);
  assert.deepEqual(await failWith('EAI_AGAIN'), { error: 'EAI_AGAIN' });
});

test('lookups that hang time out, and count towards the limit until they end', async () => {
  const clock = new VirtualClock();
  const ends: (() => void)[] = [];
  const lookUp = hostLookup(
    clock,
    () => new Promise((resolve) => ends.push(() => resolve([{ address: '192.0.2.1' }]))),
  );
  const hanging = Array.from({ length: FINDING_LIMITS.lookups.max }, (_, i) => lookUp(`${i}.test`));
  await clock.advance(FINDING_LIMITS.lookupTimeout.max * 1_000);
  assert.deepEqual(await hanging[0], { error: 'timed out' });
  assert.deepEqual(await lookUp('more.test'), { error: 'too many lookups are in progress' });
  const shared = lookUp('0.test');
  ends[0]?.();
  assert.deepEqual(await shared, ['192.0.2.1']);
  const more = lookUp('more.test');
  ends.at(-1)?.();
  assert.deepEqual(await more, ['192.0.2.1']);
});
