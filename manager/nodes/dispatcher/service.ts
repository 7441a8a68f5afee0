import type { Metadata } from '@grpc/grpc-js';
import { serveExchange } from '../../../common/system/grpc/exchange.ts';
import { streamHandler, unaryHandler } from '../../../common/system/grpc/stream.ts';
import type {
  DispatcherServer,
  HeartbeatRequest,
  UpdateTaskStatusRequest,
} from '../../../proto/gen/swarm/dispatcher.ts';
import type { Caller, Dispatcher } from './dispatcher.ts';

export interface AnyCall {
  readonly metadata: Metadata;
}

/**
 * The gRPC service of the dispatcher. `dispatcher()` is this leadership's, and throws while there is
 * none; `callerOf` throws for callers without an identity.
 */
export function dispatcherService(components: {
  readonly dispatcher: () => Dispatcher;
  readonly callerOf: (call: AnyCall) => Caller;
}): DispatcherServer {
  const { dispatcher, callerOf } = components;
  const heartbeat = async (call: AnyCall, request: HeartbeatRequest) =>
    dispatcher().heartbeat(callerOf(call), request.sessionId, request);
  const report = async (call: AnyCall, { sessionId, updates }: UpdateTaskStatusRequest) => {
    await dispatcher().updateTaskStatus(callerOf(call), sessionId, updates);
    return {};
  };
  return {
    session: streamHandler((call, signal) =>
      dispatcher().session(callerOf(call), call.request, signal),
    ),
    heartbeat: unaryHandler((call) => heartbeat(call, call.request)),
    heartbeats: (call) => serveExchange(call, (request) => heartbeat(call, request)),
    updateTaskStatus: unaryHandler((call) => report(call, call.request)),
    updateTaskStatuses: (call) => serveExchange(call, (request) => report(call, request)),
    assignments: streamHandler((call, signal) =>
      dispatcher().assignments(callerOf(call), call.request, signal),
    ),
    neededImages: unaryHandler(async (call) => ({
      keys: dispatcher().neededImages(call.request.keys, call.request.isLocalOnly),
    })),
    claimedVolumes: unaryHandler(async (call) =>
      dispatcher().claimedVolumes(callerOf(call), call.request),
    ),
    removedVolumes: unaryHandler(async (call) => {
      await dispatcher().removedVolumes(callerOf(call), call.request);
      return {};
    }),
    reportVolumes: unaryHandler(async (call) => {
      await dispatcher().reportVolumes(callerOf(call), call.request);
      return {};
    }),
    reportSamples: (call) =>
      serveExchange(call, async (request) => {
        dispatcher().reportSamples(callerOf(call), request);
        return {};
      }),
    leave: unaryHandler(async (call) => {
      await dispatcher().leave(callerOf(call), call.request.sessionId);
      return {};
    }),
  };
}
