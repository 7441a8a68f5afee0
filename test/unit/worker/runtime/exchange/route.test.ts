import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberClient } from '../../../../../worker/runtime/image/exchange/member-client.ts';
import type { Members } from '../../../../../worker/runtime/image/exchange/members.ts';
import { Route } from '../../../../../worker/runtime/image/exchange/route.ts';
import type { Survey } from '../../../../../worker/runtime/image/exchange/survey.ts';
import {
  type DownloadReport,
  REGISTRY,
  Tracker,
} from '../../../../../worker/runtime/image/exchange/tracker.ts';
import { VirtualClock } from '../../../../support/virtual-clock.ts';

const SIZE = 1_000_000;

test('the tracker hears whether a node waits for what comes, or is busy with it', async () => {
  const clock = new VirtualClock();
  const turns: DownloadReport[] = [];
  const tracker = new Tracker({ clock });
  const turn = tracker.turn.bind(tracker);
  tracker.turn = (nodeId, told) => {
    turns.push(told);
    return turn(nodeId, told);
  };
  const members = { nodeId: 'a', others: () => [] } as Partial<Members> as Members;
  const survey = { holders: async () => [] } as Partial<Survey> as Survey;
  const client = {} as MemberClient; // It has nobody to ask.
  const init = { digest: 'sha256:1', size: SIZE, registry: true, survey };
  const route = new Route({ members, client, tracker, clock }, init);
  assert.equal(await route.choose(0), REGISTRY);
  let at = 0;
  const pieces = async (count: number, { busyMs, waitedMs }: Record<string, number>) => {
    for (let i = 0; i < count; i++) {
      await clock.advance((busyMs as number) + (waitedMs as number));
      at += 100;
      route.tell(at, waitedMs as number);
    }
    return turns.at(-1)?.waits;
  };
  assert.equal(await pieces(1, { busyMs: 0, waitedMs: 1_500 }), false, 'it may begin late');
  assert.equal(await pieces(20, { busyMs: 90, waitedMs: 10 }), false);
  assert.equal(await pieces(40, { busyMs: 10, waitedMs: 90 }), true);
});
