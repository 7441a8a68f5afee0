import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Caller } from '../../../../common/api/access/roles.ts';
import type { AccessLogEntry } from '../../../../netdriver/index.ts';
import { logScope } from '../../../../swarmd/api/entry/log-scope.ts';
import type { VirtualClock } from '../../../support/virtual-clock.ts';
import { routed, routesBench } from '../../manager/admission/routes-fixture.ts';

test("a stack reads a route's access log only from when it took the route", async () => {
  const { create, update, store, context } = await routesBench();
  const request = async (): Promise<AccessLogEntry> => {
    const Time = new Date(context.clock.now() + 500).toISOString();
    await (context.clock as VirtualClock).advance(1_000);
    return { Route: 'shop.test', TaskID: '', Time } as AccessLogEntry;
  };
  await create('b_web');
  await create('a_web', routed('shop.test:80'));
  const ofA = await request();
  await update('a_web', {});
  await update('b_web', routed('shop.test:80'));
  const ofB = await request();
  await update('b_web', routed('shop.test:81'));
  const caller: Caller = { Name: 'ops', Role: 'operator', Via: 'token', Stacks: ['b'] };
  const { includes } = store.view((tx) => logScope(tx, '', caller));
  assert.deepEqual([ofA, ofB].map(includes), [false, true]);
});
