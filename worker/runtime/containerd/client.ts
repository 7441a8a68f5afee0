import { onAbort, unlessAborted } from '../../../common/async/abort.ts';
import { type Clock, sleep } from '../../../common/async/clock.ts';
import { fromServiceError, neverConnected } from '../../../common/grpc/errors.ts';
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
import { Call, type Method } from './call.ts';
import { Connection } from './connection.ts';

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
  readonly #connection: Connection;
  #hasAnswered = false;
  #awaited = 0;
  #paused: Promise<unknown> | undefined;

  constructor(components: { clock: Clock }, init: { address: string; namespace: string }) {
    this.#clock = components.clock;
    this.address = init.address;
    this.namespace = init.namespace;
    this.#connection = new Connection(init.address);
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
    this.#connection.close();
  }

  /** A unary call. Rejects with a `CallError`. While containerd restarts, the call waits for it. */
  async call<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    init: CallInit = {},
  ): Promise<Response> {
    const deadline = this.#clock.monotonic() + RETURN_TIMEOUT_MS;
    for (;;) {
      if (this.#paused) await this.#paused;
      const awaited = init.isOpenEnded ? 0 : 1;
      this.#awaited += awaited;
      try {
        const response = await this.#call(method, request, init);
        this.#hasAnswered = true;
        return response;
      } catch (error) {
        init.signal?.throwIfAborted();
        const mayReturn = this.#hasAnswered && this.#clock.monotonic() < deadline;
        if (!mayReturn || !neverConnected(fromServiceError(error))) throw error;
      } finally {
        this.#awaited -= awaited;
      }
      await sleep(this.#clock, RETRY_MS, init.signal);
    }
  }

  async #call<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    init: CallInit,
  ): Promise<Response> {
    const call = await this.open(method, init);
    const forget = init.signal && onAbort(init.signal, () => call.discard());
    try {
      call.sendLast(request);
      return await call.response();
    } catch (error) {
      call.discard();
      throw error;
    } finally {
      forget?.();
    }
  }

  /** The messages of a server stream. */
  async *stream<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    init: CallInit = {},
  ): AsyncGenerator<Response> {
    if (this.#paused) await this.#paused;
    const call = await this.open(method, init);
    const forget = init.signal && onAbort(init.signal, () => call.discard());
    try {
      call.sendLast(request);
      yield* call.responses();
    } finally {
      forget?.();
      call.discard();
    }
  }

  /** Begins a call, which the caller must finish or discard. `signal` only cancels connecting. */
  async open<Request, Response>(
    method: Method<Request, Response>,
    { lease, namespace = this.namespace, signal }: CallInit = {},
  ): Promise<Call<Request, Response>> {
    signal?.throwIfAborted();
    while (!this.#connection.isReady) {
      const connected = this.#connection.connect();
      await (signal ? unlessAborted(connected, signal) : connected);
    }
    const stream = this.#connection.request({
      ':method': 'POST',
      ':path': method.path,
      'content-type': 'application/grpc',
      te: 'trailers',
      'containerd-namespace': namespace,
      ...(lease ? { 'containerd-lease': lease } : {}),
    });
    return new Call(stream, method);
  }
}
