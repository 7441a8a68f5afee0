import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LeaderLink } from '../../../../manager/server/control/leader-link.ts';
import { eventually } from '../../../support/eventually.ts';

test('the streams to a replaced leader are ended over several event loop turns', async () => {
  const link = new LeaderLink({
    consensus: { leader: () => ({ nodeId: 'm2' }) },
    security: { onChange: () => () => {} },
  } as never);
  let ended = 0;
  for (let i = 0; i < 1_000; i++) link.onReplaced(() => ended++);
  link.follow();
  assert.ok(ended < 100, `${ended} at once`);
  await eventually(() => assert.equal(ended, 1_000));
});
