import {
  type CallOptions,
  Channel,
  type ChannelInterface,
  type ClientReadableStream,
  type ClientUnaryCall,
  credentials,
  Metadata,
  type ServiceError,
} from '@grpc/grpc-js';
import { type Clock, sleep } from '../../../common/async/clock.ts';
import { fromServiceError, neverConnected } from '../../../common/grpc/errors.ts';
import { GRPC_OPTIONS } from '../../../common/grpc/options.ts';
import { ContainersClient } from '../../../proto/gen/containerd/containers.ts';
import { ContentClient } from '../../../proto/gen/containerd/content.ts';
import { DiffClient } from '../../../proto/gen/containerd/diff.ts';
import { EventsClient } from '../../../proto/gen/containerd/events.ts';
import { ImagesClient } from '../../../proto/gen/containerd/images.ts';
import { IntrospectionClient } from '../../../proto/gen/containerd/introspection.ts';
import { LeasesClient } from '../../../proto/gen/containerd/leases.ts';
import { NamespacesClient } from '../../../proto/gen/containerd/namespaces.ts';
import { SnapshotsClient } from '../../../proto/gen/containerd/snapshots.ts';
import { TasksClient } from '../../../proto/gen/containerd/tasks.ts';
import { VersionClient } from '../../../proto/gen/containerd/version.ts';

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

export type UnaryMethod<Request, Response> = (
  request: Request,
  metadata: Metadata,
  options: Partial<CallOptions>,
  callback: (error: ServiceError | null, response: Response) => void,
) => ClientUnaryCall;

type StreamMethod<Request, Response> = (
  request: Request,
  metadata: Metadata,
  options?: Partial<CallOptions>,
) => ClientReadableStream<Response>;

/** One connection to a containerd, with a client for each service used, all in one namespace. */
export class ContainerdClient {
  readonly address: string;
  readonly namespace: string;
  readonly containers: ContainersClient;
  readonly content: ContentClient;
  readonly diff: DiffClient;
  readonly events: EventsClient;
  readonly images: ImagesClient;
  readonly introspection: IntrospectionClient;
  readonly leases: LeasesClient;
  readonly namespaces: NamespacesClient;
  readonly snapshots: SnapshotsClient;
  readonly tasks: TasksClient;
  readonly version: VersionClient;
  readonly #clock: Clock;
  readonly #channel: ChannelInterface;
  #hasAnswered = false;
  #awaited = 0;
  #paused: Promise<unknown> | undefined;

  constructor(components: { clock: Clock }, init: { address: string; namespace: string }) {
    const target = `unix://${init.address}`;
    const insecure = credentials.createInsecure();
    const options = {
      ...GRPC_OPTIONS,
      'grpc.max_receive_message_length': MAX_MESSAGE_BYTES,
      'grpc.max_send_message_length': MAX_MESSAGE_BYTES,
      'grpc.initial_reconnect_backoff_ms': 50,
      'grpc.max_reconnect_backoff_ms': 1000,
    };
    this.#clock = components.clock;
    this.address = init.address;
    this.namespace = init.namespace;
    this.#channel = new Channel(target, insecure, options);
    const shared = { channelOverride: this.#channel as Channel };
    this.containers = new ContainersClient(target, insecure, shared);
    this.content = new ContentClient(target, insecure, shared);
    this.diff = new DiffClient(target, insecure, shared);
    this.events = new EventsClient(target, insecure, shared);
    this.images = new ImagesClient(target, insecure, shared);
    this.introspection = new IntrospectionClient(target, insecure, shared);
    this.leases = new LeasesClient(target, insecure, shared);
    this.namespaces = new NamespacesClient(target, insecure, shared);
    this.snapshots = new SnapshotsClient(target, insecure, shared);
    this.tasks = new TasksClient(target, insecure, shared);
    this.version = new VersionClient(target, insecure, shared);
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
    this.#channel.close();
  }

  metadata(init: CallInit = {}): Metadata {
    const metadata = new Metadata();
    metadata.set('containerd-namespace', init.namespace ?? this.namespace);
    if (init.lease) metadata.set('containerd-lease', init.lease);
    return metadata;
  }

  /**
   * Calls `client[method]`; rejects with the `ServiceError`. While a containerd that was there before
   * is started again, the call waits for it.
   */
  async call<Client extends object, Request, Response>(
    client: Client,
    method: UnaryMethod<Request, Response>,
    request: Request,
    init: CallInit = {},
  ): Promise<Response> {
    const deadline = this.#clock.monotonic() + RETURN_TIMEOUT_MS;
    for (;;) {
      if (this.#paused) await this.#paused;
      try {
        const response = await this.#call(client, method, request, init);
        this.#hasAnswered = true;
        return response;
      } catch (error) {
        const mayReturn = this.#hasAnswered && this.#clock.monotonic() < deadline;
        if (!mayReturn || !neverConnected(fromServiceError(error))) throw error;
      }
      await sleep(this.#clock, RETRY_MS, init.signal);
    }
  }

  #call<Client extends object, Request, Response>(
    client: Client,
    method: UnaryMethod<Request, Response>,
    request: Request,
    init: CallInit,
  ): Promise<Response> {
    return new Promise((resolve, reject) => {
      if (init.signal?.aborted) return reject(init.signal.reason);
      const onAbort = () => call.cancel();
      const awaited = init.isOpenEnded ? 0 : 1;
      const call = method.call(client, request, this.metadata(init), {}, (error, response) => {
        this.#awaited -= awaited;
        init.signal?.removeEventListener('abort', onAbort);
        if (!error) resolve(response);
        else reject(init.signal?.aborted ? init.signal.reason : error);
      });
      this.#awaited += awaited;
      init.signal?.addEventListener('abort', onAbort, { once: true });
    });
  }

  /** The messages of a server stream. */
  async *stream<Client extends object, Request, Response>(
    client: Client,
    method: StreamMethod<Request, Response>,
    request: Request,
    init: CallInit = {},
  ): AsyncGenerator<Response> {
    if (this.#paused) await this.#paused;
    init.signal?.throwIfAborted();
    const call = method.call(client, request, this.metadata(init));
    const onAbort = () => call.cancel();
    init.signal?.addEventListener('abort', onAbort, { once: true });
    try {
      yield* call as AsyncIterable<Response>;
    } finally {
      init.signal?.removeEventListener('abort', onAbort);
      call.cancel();
    }
  }
}
