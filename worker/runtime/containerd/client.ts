import { Client, type ClientDuplexStream, credentials, Metadata } from '@grpc/grpc-js';
import { type Clock, sleep } from '../../../common/async/clock.ts';
import { retry } from '../../../common/async/retry.ts';
import { fromServiceError, neverConnected } from '../../../common/system/grpc/errors.ts';
import { GRPC_OPTIONS } from '../../../common/system/grpc/options.ts';
import { ContainersService } from '../../../proto/gen/containerd/containers.ts';
import { ContentService } from '../../../proto/gen/containerd/content.ts';
import { DiffService } from '../../../proto/gen/containerd/diff.ts';
import { EventsService } from '../../../proto/gen/containerd/events.ts';
import { ImagesService } from '../../../proto/gen/containerd/images.ts';
import { IntrospectionService } from '../../../proto/gen/containerd/introspection.ts';
import { LeasesService } from '../../../proto/gen/containerd/leases.ts';
import { NamespacesService } from '../../../proto/gen/containerd/namespaces.ts';
import { SnapshotsService } from '../../../proto/gen/containerd/snapshots.ts';
import { TasksService } from '../../../proto/gen/containerd/tasks.ts';
import { VersionService } from '../../../proto/gen/containerd/version.ts';

const MAX_MESSAGE_BYTES = 32 * 1024 * 1024;
const RETURN_TIMEOUT_MS = 30_000;
const RETRY_MS = 50;
const DRAIN_TIMEOUT_MS = 10_000;

export interface CallInit {
  /** What this call makes is kept from the garbage collector while the lease lives. */
  readonly lease?: string;
  readonly signal?: AbortSignal;
  /** Overrides the client's namespace. */
  readonly namespace?: string;
  /** Its answer comes when something has happened, which may be never. */
  readonly isOpenEnded?: boolean;
}

/** An entry of a generated service definition. */
export interface Method<Request, Response> {
  readonly path: string;
  readonly requestSerialize: (request: Request) => Buffer;
  readonly responseDeserialize: (data: Buffer) => Response;
}

/** One connection to a containerd, and the services used, all in one namespace. */
export class ContainerdClient {
  readonly address: string;
  readonly namespace: string;
  readonly containers = ContainersService;
  readonly content = ContentService;
  readonly diff = DiffService;
  readonly events = EventsService;
  readonly images = ImagesService;
  readonly introspection = IntrospectionService;
  readonly leases = LeasesService;
  readonly namespaces = NamespacesService;
  readonly snapshots = SnapshotsService;
  readonly tasks = TasksService;
  readonly version = VersionService;
  readonly #clock: Clock;
  readonly #grpc: Client;
  #hasAnswered = false;
  #awaited = 0;
  #paused: Promise<unknown> | undefined;

  constructor(components: { clock: Clock }, init: { address: string; namespace: string }) {
    this.#clock = components.clock;
    this.address = init.address;
    this.namespace = init.namespace;
    this.#grpc = new Client(`unix://${init.address}`, credentials.createInsecure(), {
      ...GRPC_OPTIONS,
      'grpc.max_receive_message_length': MAX_MESSAGE_BYTES,
      'grpc.max_send_message_length': MAX_MESSAGE_BYTES,
      'grpc.initial_reconnect_backoff_ms': 50,
      'grpc.max_reconnect_backoff_ms': 1000,
    });
  }

  /** Whether a call is under way that is not open-ended. */
  get isAwaited(): boolean {
    return this.#awaited > 0;
  }

  /** For an answer within a stream that should come as soon as that to a call. */
  async awaiting<T>(answer: Promise<T>): Promise<T> {
    this.#awaited++;
    try {
      return await answer;
    } finally {
      this.#awaited--;
    }
  }

  /** Holds back new calls and lets those in flight finish, so that `restart` fails none of them. */
  async whilePaused(restart: () => Promise<void>): Promise<void> {
    const restarted = this.#drain().then(restart);
    this.#paused = restarted.catch(() => {});
    try {
      await restarted;
    } finally {
      this.#paused = undefined;
    }
  }

  async #drain(): Promise<void> {
    const deadline = this.#clock.monotonic() + DRAIN_TIMEOUT_MS;
    while (this.isAwaited && this.#clock.monotonic() < deadline) await sleep(this.#clock, RETRY_MS);
  }

  close(): void {
    this.#grpc.close();
  }

  /** A unary call. Rejects with the `ServiceError`. While containerd restarts, the call waits for it. */
  async call<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    init: CallInit = {},
  ): Promise<Response> {
    const { signal } = init;
    const isRetryable = (error: unknown) =>
      this.#hasAnswered && neverConnected(fromServiceError(error));
    const policy = { delayMs: RETRY_MS, timeoutMs: RETURN_TIMEOUT_MS, isRetryable, signal };
    return retry(this.#clock, policy, async () => {
      if (this.#paused) await this.#paused;
      const response = await this.#call(method, request, init);
      this.#hasAnswered = true;
      return response;
    });
  }

  #call<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    init: CallInit,
  ): Promise<Response> {
    return new Promise((resolve, reject) => {
      if (init.signal?.aborted) return reject(init.signal.reason);
      const onAbort = () => call.cancel();
      const awaited = init.isOpenEnded ? 0 : 1;
      const call = this.#grpc.makeUnaryRequest(
        method.path,
        method.requestSerialize,
        method.responseDeserialize,
        request,
        this.#metadata(init),
        (error, response) => {
          this.#awaited -= awaited;
          init.signal?.removeEventListener('abort', onAbort);
          if (!error) resolve(response as Response);
          else reject(init.signal?.aborted ? init.signal.reason : error);
        },
      );
      this.#awaited += awaited;
      init.signal?.addEventListener('abort', onAbort, { once: true });
    });
  }

  /** The messages of a server stream. */
  async *stream<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    init: CallInit = {},
  ): AsyncGenerator<Response> {
    if (this.#paused) await this.#paused;
    init.signal?.throwIfAborted();
    const call = this.#grpc.makeServerStreamRequest(
      method.path,
      method.requestSerialize,
      method.responseDeserialize,
      request,
      this.#metadata(init),
    );
    const onAbort = () => call.cancel();
    init.signal?.addEventListener('abort', onAbort, { once: true });
    try {
      yield* call as AsyncIterable<Response>;
    } finally {
      init.signal?.removeEventListener('abort', onAbort);
      call.cancel();
    }
  }

  /** A bidirectional stream, which the caller must end or cancel. */
  duplex<Request, Response>(
    { path, requestSerialize, responseDeserialize }: Method<Request, Response>,
    init: Pick<CallInit, 'lease'> = {},
  ): ClientDuplexStream<Request, Response> {
    const metadata = this.#metadata(init);
    return this.#grpc.makeBidiStreamRequest(path, requestSerialize, responseDeserialize, metadata);
  }

  #metadata(init: CallInit): Metadata {
    const metadata = new Metadata();
    metadata.set('containerd-namespace', init.namespace ?? this.namespace);
    if (init.lease) metadata.set('containerd-lease', init.lease);
    return metadata;
  }
}
