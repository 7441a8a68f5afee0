import type { ServerDuplexStream } from '@grpc/grpc-js';
import { errorMessage, SwarmError } from '../../../common/base/errors.ts';
import {
  ControlService,
  type ControlStreamServer,
  type ForwardedAnswer,
  type ForwardedAnswers,
  type ForwardedCall,
  type ForwardedCalls,
} from '../../../proto/gen/swarm/control.ts';
import type { EntryId } from '../../consensus/types.ts';
import type { RequestId, Store } from '../../store/types.ts';
import type { ControlApi } from '../operations.ts';
import { isOperation } from '../operations.ts';
import { TurnBatch } from './turn-batch.ts';

export interface ControlServiceComponents {
  /** The leader's operations; they throw SWM_NOT_LEADER elsewhere, as nothing is forwarded twice. */
  readonly control: (request?: RequestId) => ControlApi;
  readonly isLeader: () => boolean;
  readonly store: Pick<Store, 'appliedIndex'>;
  /** Sent with the responses: the caller answers its client once its own store shows the write. */
  readonly lastApplied: () => EntryId | undefined;
}

type Stream = ServerDuplexStream<ForwardedCalls, ForwardedAnswers>;

/** What other managers call for their clients. */
export function controlService(components: ControlServiceComponents): ControlStreamServer {
  return { forward: (stream) => serve(components, stream) };
}

function serve(components: ControlServiceComponents, stream: Stream): void {
  const { control, store } = components;
  let underWay = 0;
  let noMore = false;
  const batch = new TurnBatch<ForwardedAnswer>({
    send: (answers) => {
      const { index: commitIndex = 0, term: commitTerm = 0 } = components.lastApplied() ?? {};
      if (!stream.cancelled) stream.write({ answers, commitIndex, commitTerm });
      underWay -= answers.length;
      if (noMore && underWay === 0) stream.end();
    },
    size: ({ outcome }) => (outcome?.$case === 'response' ? outcome.response.length : 0),
  });
  const answer = async (call: ForwardedCall) => {
    const run = () => perform(control(call.requestId), call);
    const outcome = await outcomeOf(components, run);
    batch.add({ id: call.id, outcome, appliedIndex: store.appliedIndex });
  };
  stream.on('data', ({ calls }: ForwardedCalls) => {
    underWay += calls.length;
    for (const call of calls) void answer(call);
  });
  stream.on('end', () => {
    noMore = true;
    if (underWay === 0) stream.end();
  });
}

async function perform(
  control: ControlApi,
  { method, request, origin }: ForwardedCall,
): Promise<Buffer> {
  if (!isOperation(method)) {
    throw new SwarmError(
      'SWM_NOT_IMPLEMENTED',
      `the leader does not support the operation ${method}; it may be running an older version`,
    );
  }
  const { requestDeserialize, responseSerialize } = ControlService[method];
  const response = await control[method](requestDeserialize(request) as never, origin);
  return responseSerialize(response as never);
}

async function outcomeOf(
  { isLeader }: ControlServiceComponents,
  run: () => Promise<Buffer>,
): Promise<ForwardedAnswer['outcome']> {
  try {
    return { $case: 'response', response: await run() };
  } catch (error) {
    const { code = 'SWM_INTERNAL', hint = '' } = error instanceof SwarmError ? error : {};
    // A manager that stops, or whose disk failed, cannot do it; the next leader can.
    const told = code === 'SWM_UNAVAILABLE' && !isLeader() ? 'SWM_LEADER_LOST' : code;
    return { $case: 'error', error: { code: told, message: errorMessage(error), hint } };
  }
}
