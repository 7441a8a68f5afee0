import type {
  Client,
  ClientReadableStream,
  Metadata,
  MethodDefinition,
  ServerDuplexStream,
  ServerUnaryCall,
  ServiceError,
  sendUnaryData,
  UntypedHandleCall,
  UntypedServiceImplementation,
} from '@grpc/grpc-js';
import { SwarmError } from '../../common/base/errors.ts';
import { isFromHandler, toServiceError } from '../../common/system/grpc/errors.ts';
import { Exchange, serveExchange } from '../../common/system/grpc/exchange.ts';
import { findCaller, forwardedBy, forwardingMetadata } from '../access/ca/index.ts';
import type { CertificateIdentity } from '../access/ca/pki/types.ts';

export interface LeaderProxyComponents {
  readonly isLeader: () => boolean;
  /** A connection to the leader. Throws SWM_NO_LEADER. */
  readonly leader: () => Client;
  /** See `LeaderLink.onReplaced`. */
  readonly onLeaderReplaced: (listener: () => void) => () => void;
  /** This manager, which vouches for those it forwards for. */
  readonly identity: () => CertificateIdentity;
}

type Method = MethodDefinition<unknown, unknown>;
type Call = ServerUnaryCall<unknown, unknown> & ServerDuplexStream<unknown, unknown>;
type Callback = sendUnaryData<unknown>;

/**
 * A service that only the leader serves, as any manager may offer it: elsewhere each call goes on to
 * the leader, with the caller's identity beside it. A call is forwarded once; a second forward would
 * mean that two managers disagree on who leads, and the caller is to try again.
 */
export function leaderProxy<S extends UntypedServiceImplementation>(
  components: LeaderProxyComponents,
  definition: Readonly<Record<string, unknown>>,
  local: S,
): S {
  const methods = Object.entries(definition).map(([name, method]) => [
    name,
    proxied(components, method as Method, local[name] as UntypedHandleCall),
  ]);
  return Object.fromEntries(methods) as S;
}

function proxied(
  components: LeaderProxyComponents,
  method: Method,
  local: UntypedHandleCall,
): UntypedHandleCall {
  const serve = local as (call: Call, callback: Callback) => void;
  const handler = (call: Call, callback: Callback) => {
    if (components.isLeader()) return serve(call, callback);
    try {
      forward(components, method, call, callback);
    } catch (error) {
      if (method.responseStream) call.emit('error', toServiceError(error));
      else callback(toServiceError(error));
    }
  };
  return handler as UntypedHandleCall;
}

function forward(
  components: LeaderProxyComponents,
  method: Method,
  call: Call,
  callback: Callback,
): void {
  if (forwardedBy(call)) {
    const message = 'the request was forwarded to a manager that is not the leader';
    throw new SwarmError('SWM_NOT_LEADER', message);
  }
  const client = components.leader();
  const metadata = forwardingMetadata(call.metadata, components.identity());
  if (method.requestStream && method.responseStream)
    forwardExchange(components, method, metadata, call);
  else if (method.responseStream) forwardServerStream(components, method, metadata, call);
  else if (method.requestStream) forwardClientStream(client, method, metadata, call, callback);
  else forwardUnary(client, method, metadata, call, callback);
}

function forwardUnary(
  client: Client,
  method: Method,
  metadata: Metadata,
  call: Call,
  callback: Callback,
): void {
  const forwarded = client.makeUnaryRequest(
    method.path,
    method.requestSerialize,
    method.responseDeserialize,
    call.request,
    metadata,
    { deadline: call.getDeadline() },
    (error, response) => {
      // The same call may be forwarded again.
      call.off('cancelled', cancel);
      if (error) callback(answerOf(error, call));
      else callback(null, response);
    },
  );
  const cancel = () => forwarded.cancel();
  call.on('cancelled', cancel);
}

/** The stream ends when the leader is replaced: a frozen one would leave the caller to time out. */
function forwardServerStream(
  { leader, onLeaderReplaced }: LeaderProxyComponents,
  method: Method,
  metadata: Metadata,
  call: Call,
): void {
  const source: ClientReadableStream<unknown> = leader().makeServerStreamRequest(
    method.path,
    method.requestSerialize,
    method.responseDeserialize,
    call.request,
    metadata,
    { deadline: call.getDeadline() },
  );
  let replaced: SwarmError | undefined;
  const unsubscribe = onLeaderReplaced(() => {
    replaced = new SwarmError('SWM_NOT_LEADER', 'another manager has become the leader');
    source.cancel();
  });
  source.on('status', unsubscribe);
  source.on('error', (error) => {
    // Or the pipe would end the call as if all were well.
    source.unpipe(call);
    call.emit('error', replaced ? toServiceError(replaced) : answerOf(error as ServiceError, call));
  });
  call.on('cancelled', () => source.cancel());
  source.pipe(call);
}

/** Each request goes to the current leader, so that none waits for one that has vanished. */
function forwardExchange(
  { leader }: LeaderProxyComponents,
  { path, requestSerialize, responseDeserialize }: Method,
  metadata: Metadata,
  call: Call,
): void {
  let client = leader();
  const upstream = new Exchange(() =>
    client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize, metadata),
  );
  const handle = async (request: unknown) => {
    const current = leader();
    if (current !== client) upstream.close();
    client = current;
    return upstream.call(request);
  };
  serveExchange(call, handle, (error) =>
    error instanceof SwarmError ? toServiceError(error) : answerOf(error as ServiceError, call),
  );
  for (const event of ['cancelled', 'finish']) call.on(event, () => upstream.close());
}

function forwardClientStream(
  client: Client,
  method: Method,
  metadata: Metadata,
  call: Call,
  callback: Callback,
): void {
  const sink = client.makeClientStreamRequest(
    method.path,
    method.requestSerialize,
    method.responseDeserialize,
    metadata,
    { deadline: call.getDeadline() },
    (error, response) => {
      call.unpipe(sink);
      if (error) callback(answerOf(error, call));
      else callback(null, response);
    },
  );
  sink.on('error', () => call.unpipe(sink));
  call.on('cancelled', () => sink.cancel());
  call.pipe(sink);
}

/**
 * The leader's answer as it came, with the code and hint of a SwarmError in its metadata. Where there was
 * none, the error says where the leader should be, which is nothing for a machine that is no member.
 */
function answerOf(error: ServiceError, call: Call): ReturnType<typeof toServiceError> {
  if (!findCaller(call) && !isFromHandler(error)) {
    return toServiceError(new SwarmError('SWM_UNAVAILABLE', 'the leader cannot be reached now'));
  }
  const { code, details, metadata } = error;
  return { code, details, metadata, message: details };
}
