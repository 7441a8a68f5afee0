import type { ServerDuplexStream } from '@grpc/grpc-js';
import { errorMessage, SwarmError } from '../../../common/errors.ts';
import {
  ControlService,
  type ControlStreamServer,
  type ForwardedAnswer,
  type ForwardedAnswers,
  type ForwardedCall,
  type ForwardedCalls,
  UpdateServiceRequest_Rollback as Rollback,
} from '../../../proto/gen/swarm/control.ts';
import type { Version } from '../../../proto/gen/swarm/types.ts';
import type { EntryId } from '../../consensus/types.ts';
import type { RequestId, Store } from '../../store/types.ts';
import type { ControlApi, ObjectWrites } from '../../types.ts';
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

type Methods = typeof ControlService;
type WriteHandlers = {
  readonly [M in keyof ObjectWrites]: (
    control: ControlApi,
    request: ReturnType<Methods[M]['requestDeserialize']>,
  ) => Promise<Parameters<Methods[M]['responseSerialize']>[0]>;
};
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
  const answer = async ({ id, method, request, requestId }: ForwardedCall) => {
    const run = () => perform(control(requestId), method, request);
    const outcome = await outcomeOf(components, run);
    batch.add({ id, outcome, appliedIndex: store.appliedIndex });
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

async function perform(control: ControlApi, method: string, request: Buffer): Promise<Buffer> {
  if (!Object.hasOwn(ControlService, method)) {
    throw new SwarmError(
      'SWM_NOT_IMPLEMENTED',
      `the leader does not support the operation ${method}; it may be running an older version`,
    );
  }
  const name = method as keyof Methods;
  const { requestDeserialize, responseSerialize } = ControlService[name];
  const decoded = requestDeserialize(request) as never;
  const response = isOperation(name) ? control[name](decoded) : writes[name](control, decoded);
  return responseSerialize((await response) as never);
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

const writes: WriteHandlers = {
  createService: async (control, { spec }) => ({
    service: await control.createService(required(spec)),
  }),
  updateService: async (control, { serviceId, version, spec, rollback }) => {
    const back = rollback === Rollback.PREVIOUS;
    const wanted = required(spec);
    return { service: await control.updateService(serviceId, indexOf(version), wanted, back) };
  },
  removeService: async (control, { id }) => {
    await control.removeService(id);
    return {};
  },
  createNetwork: async (control, { spec }) => ({
    network: await control.createNetwork(required(spec)),
  }),
  removeNetwork: async (control, { id }) => {
    await control.removeNetwork(id);
    return {};
  },
  updateNode: async (control, { nodeId, version, spec }) => ({
    node: await control.updateNode(nodeId, indexOf(version), required(spec)),
  }),
  removeNode: async (control, { nodeId, force }) => {
    await control.removeNode(nodeId, force);
    return {};
  },
  updateCluster: async (control, { version, spec, rotation }) => ({
    cluster: await control.updateCluster(indexOf(version), required(spec), required(rotation)),
  }),
  createSecret: async (control, { spec }) => ({
    secret: await control.createSecret(required(spec)),
  }),
  updateSecret: async (control, { secretId, version, spec }) => ({
    secret: await control.updateSecret(secretId, indexOf(version), required(spec)),
  }),
  removeSecret: async (control, { id }) => {
    await control.removeSecret(id);
    return {};
  },
  createConfig: async (control, { spec }) => ({
    config: await control.createConfig(required(spec)),
  }),
  updateConfig: async (control, { configId, version, spec }) => ({
    config: await control.updateConfig(configId, indexOf(version), required(spec)),
  }),
  removeConfig: async (control, { id }) => {
    await control.removeConfig(id);
    return {};
  },
};

function required<T>(value: T | undefined): T {
  if (value !== undefined) return value;
  throw new SwarmError('SWM_INVALID_ARGUMENT', 'the request has no spec');
}

function indexOf(version: Version | undefined): number {
  if (version) return version.index;
  throw new SwarmError('SWM_INVALID_ARGUMENT', 'the request has no version');
}
