import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SwarmError } from '../../../../common/base/errors.ts';
import { SessionMessage } from '../../../../proto/gen/swarm/dispatcher.ts';
import { NodeDescription } from '../../../../proto/gen/swarm/types.ts';
import type { ManagerConnection } from '../../../../worker/agent/session/connection.ts';
import { RegistrationTimeout } from '../../../../worker/agent/session/registration-timeout.ts';
import { runSession } from '../../../../worker/agent/session/session.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

test('a manager that answers slowly gets more time with each session', async () => {
  const clock = new VirtualClock();
  const registrationTimeout = new RegistrationTimeout();
  const heard: string[] = [];
  const established = new Error('established');
  const connection = {
    async *session() {
      await new Promise<void>((resolve) => clock.setTimer(8_000, resolve));
      yield SessionMessage.fromPartial({ sessionId: 'one' });
    },
  } as unknown as ManagerConnection;
  const handlers = {
    onMessage: ({ sessionId }: SessionMessage) => {
      heard.push(sessionId);
      throw established;
    },
  } as unknown as Parameters<typeof runSession>[0]['handlers'];
  const description = NodeDescription.fromPartial({});
  const init = { request: { description, sessionId: '' }, grantKey: '' };
  const run = async () => {
    const { signal } = new AbortController();
    const session = runSession({ connection, clock, registrationTimeout, handlers }, init, signal);
    const outcome = assert.rejects(session, (error) => {
      return error === established || /the registration within 5 s/.test(String(error));
    });
    await clock.advance(10_000);
    await outcome;
  };
  await run();
  assert.deepEqual(heard, []);
  await run();
  assert.deepEqual(heard, ['one']);
});

test('the timeout is capped, and shrinks when responses are fast again', async () => {
  const clock = new VirtualClock();
  const registrationTimeout = new RegistrationTimeout();
  const given: number[] = [];
  const late = (ms: number) => {
    given.push(ms);
    return Promise.reject(new SwarmError('SWM_TIMEOUT', 'late'));
  };
  for (let i = 0; i < 4; i++) await assert.rejects(registrationTimeout.wait(clock, late));
  await registrationTimeout.wait(clock, async () => undefined);
  await assert.rejects(registrationTimeout.wait(clock, late));
  assert.deepEqual(given, [5_000, 10_000, 20_000, 20_000, 5_000]);
});
