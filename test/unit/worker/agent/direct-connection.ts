import { SwarmError } from '../../../../common/base/errors.ts';
import type { Caller, Dispatcher } from '../../../../manager/nodes/dispatcher/dispatcher.ts';
import type { LogBroker } from '../../../../manager/workloads/logbroker/log-broker.ts';
import type { ManagerConnection } from '../../../../worker/agent/session/connection.ts';

/** Calls the dispatcher in the same process; `fail` cuts the line. */
export function directConnection(
  dispatcher: () => Dispatcher,
  caller: Caller,
  cut: AbortSignal,
  broker: () => LogBroker,
): ManagerConnection {
  const line = (signal: AbortSignal) => {
    if (cut.aborted) throw new SwarmError('SWM_UNAVAILABLE', 'the line is cut');
    return AbortSignal.any([signal, cut]);
  };
  const none = async (): Promise<never> => {
    throw new SwarmError('SWM_NOT_IMPLEMENTED', 'not on this line');
  };
  return {
    async *session(request, signal) {
      yield* dispatcher().session(caller, request, line(signal));
    },
    async *assignments(request, signal) {
      yield* dispatcher().assignments(caller, request, line(signal));
    },
    async heartbeat({ sessionId, ...condition }, signal) {
      line(signal);
      return dispatcher().heartbeat(caller, sessionId, condition);
    },
    async updateTaskStatus({ sessionId, updates }, signal) {
      line(signal);
      await dispatcher().updateTaskStatus(caller, sessionId, updates);
    },
    async leave({ sessionId }, signal) {
      line(signal);
      await dispatcher().leave(caller, sessionId);
    },
    async neededImages({ keys, isLocalOnly }, signal) {
      line(signal);
      return { keys: dispatcher().neededImages(keys, isLocalOnly) };
    },
    async claimedVolumes(request, signal) {
      line(signal);
      return dispatcher().claimedVolumes(caller, request);
    },
    async removedVolumes(request, signal) {
      line(signal);
      await dispatcher().removedVolumes(caller, request);
    },
    async reportVolumes(request, signal) {
      line(signal);
      await dispatcher().reportVolumes(caller, request);
    },
    async reportSamples(request, signal) {
      line(signal);
      dispatcher().reportSamples(caller, request);
    },
    attachNetwork: none,
    detachNetwork: none,
    async *listenSubscriptions(signal) {
      yield* broker().listen(caller.nodeId, line(signal));
    },
    async publishLogs(messages) {
      await broker().publish(caller.nodeId, messages);
    },
    isConnected: () => !cut.aborted,
    close: () => undefined,
  };
}
