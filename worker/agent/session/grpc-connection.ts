import {
  type ChannelCredentials,
  type ClientOptions,
  type ClientUnaryCall,
  type ClientWritableStream,
  connectivityState,
  type ServiceError,
  status,
} from '@grpc/grpc-js';
import { deferred } from '../../../common/async/deferred.ts';
import { fromServiceError } from '../../../common/system/grpc/errors.ts';
import { Exchange } from '../../../common/system/grpc/exchange.ts';
import { GRPC_OPTIONS } from '../../../common/system/grpc/options.ts';
import { readStream } from '../../../common/system/grpc/stream.ts';
import { DispatcherClient, ResourceAllocatorClient } from '../../../proto/gen/swarm/dispatcher.ts';
import { LogBrokerClient, type PublishLogsMessage } from '../../../proto/gen/swarm/logs.ts';
import type { Dial, ManagerConnection } from './connection.ts';

const CHANNEL_OPTIONS = {
  ...GRPC_OPTIONS,
  // A manager that vanished without a word is noticed by the connection, not only by the heartbeat.
  'grpc.keepalive_time_ms': 10_000,
  'grpc.keepalive_timeout_ms': 5_000,
  'grpc.keepalive_permit_without_calls': 1,
  'grpc.max_receive_message_length': -1,
  'grpc.max_send_message_length': -1,
  // Channels of other sessions may be in a broken state; this one starts afresh.
  'grpc.use_local_subchannel_pool': 1,
};

/**
 * Connections over gRPC; `credentials` are asked for anew each time, since certificates change.
 * `options` come beside those that all these connections have.
 */
export function grpcDial(credentials: () => ChannelCredentials, options: ClientOptions = {}): Dial {
  return (addr) => connect(addr, credentials(), { ...CHANNEL_OPTIONS, ...options });
}

function connect(
  addr: string,
  credentials: ChannelCredentials,
  options: ClientOptions,
): ManagerConnection {
  const dispatcher = new DispatcherClient(addr, credentials, options);
  const channelOverride = dispatcher.getChannel();
  // Starts the handshake, which would otherwise wait for the first call.
  channelOverride.getConnectivityState(true);
  const allocator = new ResourceAllocatorClient(addr, credentials, { channelOverride });
  const logs = new LogBrokerClient(addr, credentials, { channelOverride });
  const heartbeats = new Exchange(() => dispatcher.heartbeats());
  const reports = new Exchange(() => dispatcher.updateTaskStatuses());
  const report = preferring(reports, (request, done) => dispatcher.updateTaskStatus(request, done));
  const samples = new Exchange(() => dispatcher.reportSamples());
  const closeExchanges = () => {
    heartbeats.close();
    reports.close();
    samples.close();
  };
  return {
    session(request, signal) {
      // Those of an earlier session may end at an earlier leader.
      closeExchanges();
      return readStream(dispatcher.session(request), signal);
    },
    assignments: (request, signal) => readStream(dispatcher.assignments(request), signal),
    heartbeat: preferring(heartbeats, (request, done) => dispatcher.heartbeat(request, done)),
    async updateTaskStatus(request, signal) {
      await report(request, signal);
    },
    async leave(request, signal) {
      await unary(signal, (done) => dispatcher.leave(request, done));
    },
    neededImages: (request, signal) =>
      unary(signal, (done) => dispatcher.neededImages(request, done)),
    claimedVolumes: (request, signal) =>
      unary(signal, (done) => dispatcher.claimedVolumes(request, done)),
    removedVolumes: (request, signal) =>
      unary(signal, (done) => dispatcher.removedVolumes(request, done)),
    reportVolumes: (request, signal) =>
      unary(signal, (done) => dispatcher.reportVolumes(request, done)),
    reportSamples: (request, signal) =>
      samples.call(request, signal).catch((error: unknown) => {
        throw signal.aborted ? signal.reason : fromServiceError(error);
      }),
    attachNetwork: (request, signal) =>
      unary(signal, (done) => allocator.attachNetwork(request, done)),
    async detachNetwork(request, signal) {
      await unary(signal, (done) => allocator.detachNetwork(request, done));
    },
    listenSubscriptions: (signal) => readStream(logs.listenSubscriptions({}), signal),
    publishLogs: (messages, signal) => publish(logs, messages, signal),
    isConnected: () => channelOverride.getConnectivityState(false) === connectivityState.READY,
    close() {
      closeExchanges();
      dispatcher.close();
    },
  };
}

type Done<R> = (error: ServiceError | null, response: R) => void;

/** Uses the exchange, or the unary method while that is busy and with managers that lack it. */
function preferring<Q, R>(
  exchange: Exchange<Q, R>,
  single: (request: Q, done: Done<R>) => ClientUnaryCall,
): (request: Q, signal: AbortSignal) => Promise<R> {
  let isSupported = true;
  return async (request, signal) => {
    if (isSupported && !exchange.isBusy) {
      try {
        return await exchange.call(request, signal);
      } catch (error) {
        signal.throwIfAborted();
        if ((error as ServiceError).code !== status.UNIMPLEMENTED) throw fromServiceError(error);
        isSupported = false;
      }
    }
    return unary(signal, (done) => single(request, done));
  };
}

function unary<R>(signal: AbortSignal, call: (done: Done<R>) => ClientUnaryCall): Promise<R> {
  return new Promise((resolve, reject) => {
    if (signal.aborted) return reject(signal.reason);
    const cancel = () => running.cancel();
    const running = call((error, response) => {
      signal.removeEventListener('abort', cancel);
      if (!error) resolve(response);
      else reject(signal.aborted ? signal.reason : fromServiceError(error));
    });
    signal.addEventListener('abort', cancel, { once: true });
  });
}

function publish(
  client: LogBrokerClient,
  messages: AsyncIterable<PublishLogsMessage>,
  signal: AbortSignal,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const cancel = () => call.cancel();
    const { promise: ended, resolve: end } = deferred();
    const call = client.publishLogs((error) => {
      end();
      signal.removeEventListener('abort', cancel);
      if (error) reject(signal.aborted ? signal.reason : fromServiceError(error));
      else resolve();
    });
    signal.addEventListener('abort', cancel, { once: true });
    const send = async () => {
      for await (const message of messages) {
        if (!call.write(message)) await Promise.race([drained(call), ended]);
      }
      call.end();
    };
    // The failure that counts is the one of the call: cancelling it rejects above.
    send().catch(() => call.cancel());
  });
}

function drained(call: ClientWritableStream<PublishLogsMessage>): Promise<void> {
  return new Promise((resolve) => call.once('drain', () => resolve()));
}
