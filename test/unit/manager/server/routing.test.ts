import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SwarmError } from '../../../../common/base/errors.ts';
import { errorOfCode, fromServiceError } from '../../../../common/system/grpc/errors.ts';
import { routedControl } from '../../../../manager/server/control/routing.ts';
import type { ControlApi } from '../../../../manager/server/operations.ts';
import type { RequestId } from '../../../../manager/store/types.ts';
import { seededRandom } from '../../../support/seeded-random.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

const NOT_LEADER = new SwarmError('SWM_NOT_LEADER', 'This manager is not the leader.');
const NO_LEADER = new SwarmError('SWM_NO_LEADER', 'The swarm does not have a leader.');
/** What grpc-js says where nobody listens. */
const REFUSED =
  'No connection established. Last error: Error: connect ECONNREFUSED 10.0.0.1:2377. Resolution note: ';
const UNREACHABLE = fromServiceError(
  Object.assign(new Error(REFUSED), { code: 14, details: REFUSED }),
);
/** The leader took it, and could not reach somebody else. */
const TAKEN = errorOfCode('SWM_UNAVAILABLE', UNREACHABLE.message);
const LOST = new SwarmError('SWM_LEADER_LOST', 'This manager lost leadership before …');

/** Removes a service through managers of which each answers as told, the last one ever after. */
function removal(...answers: readonly (SwarmError | 'done')[]) {
  return removalUntil(Number.POSITIVE_INFINITY, ...answers);
}

/** The same, when there is no leader any more after so many answers. */
function removalUntil(leaderlessAfter: number, ...answers: readonly (SwarmError | 'done')[]) {
  const clock = new VirtualClock();
  let calls = 0;
  const manager: Partial<ControlApi> = {
    removeService: async () => {
      const answer = answers[Math.min(calls++, answers.length - 1)];
      if (answer instanceof SwarmError) throw answer;
      return {};
    },
  };
  const requests: RequestId[] = [];
  const control = routedControl({
    clock,
    random: seededRandom(1),
    ready: async () => {
      if (calls >= leaderlessAfter) throw NO_LEADER;
    },
    target: (request) => {
      requests.push(request);
      return manager as ControlApi;
    },
  });
  let outcome: unknown;
  control.removeService({ id: 's1' }).then(
    () => {
      outcome = 'done';
    },
    (error) => {
      outcome = error;
    },
  );
  return { clock, control, requests, outcome: () => outcome, calls: () => calls };
}

test('what nobody took is repeated until the new leader is ready', async () => {
  const { clock, outcome, calls } = removal(
    UNREACHABLE,
    NOT_LEADER,
    NOT_LEADER,
    NOT_LEADER,
    'done',
  );
  await clock.advance(1_000);
  assert.equal(outcome(), 'done');
  assert.equal(calls(), 5);
});

test('what may have happened is asked again as the same request', async () => {
  const { clock, control, requests, outcome } = removal(LOST, 'done');
  await clock.advance(1_000);
  assert.equal(outcome(), 'done');
  assert.equal(requests.length, 2);
  assert.deepEqual(requests[0], requests[1]);
  await control.removeService({ id: 's2' });
  const { session, number } = requests[0]!;
  assert.deepEqual(requests[2], { session, number: number + 1, settled: number + 1 });
});

test('what the leader itself answers is not asked again', async () => {
  const { clock, outcome, calls } = removal(TAKEN, 'done');
  await clock.advance(1_000);
  assert.equal(outcome(), TAKEN);
  assert.equal(calls(), 1);
});

test('the reason is told when nobody takes it for long', async () => {
  const { clock, outcome } = removal(NOT_LEADER);
  await clock.advance(19_000);
  assert.equal(outcome(), undefined);
  await clock.advance(2_000);
  assert.equal(outcome(), NOT_LEADER);
});

test('without another leader, what may have happened is not said to have failed', async () => {
  const certain = removalUntil(1, NOT_LEADER);
  await certain.clock.advance(1_000);
  assert.equal(certain.outcome(), NO_LEADER);
  const open = removalUntil(2, LOST, NOT_LEADER);
  await open.clock.advance(1_000);
  assert.equal(open.outcome(), LOST);
});
