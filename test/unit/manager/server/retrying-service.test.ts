import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { UntypedHandleCall } from '@grpc/grpc-js';
import { type ErrorCode, SwarmError } from '../../../../common/base/errors.ts';
import { fromServiceError, toServiceError } from '../../../../common/system/grpc/errors.ts';
import { retryingService } from '../../../../manager/server/retrying-service.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

type Callback = (error: unknown, response?: string) => void;

/** What a caller hears in the end, when its attempts fail with these codes, and the next one does not. */
async function outcome(...codes: ErrorCode[]): Promise<string> {
  const clock = new VirtualClock();
  const handler = (_call: unknown, callback: Callback) => {
    const code = codes.shift();
    if (code) callback(toServiceError(new SwarmError(code, 'no')));
    else callback(null, 'done');
  };
  const service = { attach: handler as unknown as UntypedHandleCall };
  const retrying = retryingService({ clock, ready: async () => undefined }, service);
  let heard = 'nothing';
  (retrying.attach as unknown as typeof handler)({}, (error, response = '') => {
    heard = error ? fromServiceError(error).code : response;
  });
  await clock.advance(20_000);
  return heard;
}

test('a call that nobody took waits for the next leader', async () => {
  assert.equal(await outcome('SWM_NO_LEADER', 'SWM_NOT_LEADER'), 'done');
});

test('every other error is an answer, and so is the lack of a leader after a while', async () => {
  assert.equal(await outcome('SWM_LEADER_LOST'), 'SWM_LEADER_LOST');
  assert.equal(await outcome('SWM_NOT_FOUND'), 'SWM_NOT_FOUND');
  const never = Array.from({ length: 1_000 }, () => 'SWM_NO_LEADER' as const);
  assert.equal(await outcome(...never), 'SWM_NO_LEADER');
});

test('nothing is done for a caller who gave up during the wait', async () => {
  const clock = new VirtualClock();
  const call = { cancelled: false };
  let attempts = 0;
  const handler = (_call: unknown, callback: Callback) => {
    attempts++;
    callback(toServiceError(new SwarmError('SWM_NO_LEADER', 'no')));
  };
  const service = { attach: handler as unknown as UntypedHandleCall };
  const ready = async () => {
    call.cancelled = true;
  };
  const retrying = retryingService({ clock, ready }, service);
  (retrying.attach as unknown as typeof handler)(call, () => undefined);
  await clock.advance(20_000);
  assert.equal(attempts, 1);
});
