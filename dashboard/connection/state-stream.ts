import { DASHBOARD_PATHS, type StateMessage, type Watch } from '../../common/api/dashboard.ts';
import { type BackoffPolicy, backoffMs } from '../../common/async/backoff.ts';
import { currentSession, openSocket } from './session.ts';

const RECONNECT: BackoffPolicy = { initialMs: 500, maxMs: 10_000 };

export interface StateListener {
  /** A connection was made; a full snapshot follows. */
  onOpen(): void;
  onMessage(message: StateMessage): void;
  /** The connection was lost, and will be retried. */
  onClose(reason: string): void;
}

/** The page's one subscription to the swarm's state. It reconnects until closed or logged out. */
export class StateStream {
  readonly #listener: StateListener;
  #socket: WebSocket | undefined;
  #watch: Watch = {};
  #failures = 0;
  #isClosed = false;

  constructor(listener: StateListener) {
    this.#listener = listener;
    this.#connect();
  }

  watch(watch: Watch): void {
    this.#watch = watch;
    if (this.#socket?.readyState === WebSocket.OPEN) this.#socket.send(JSON.stringify(watch));
  }

  close(): void {
    this.#isClosed = true;
    this.#socket?.close();
  }

  #connect(): void {
    if (this.#isClosed) return;
    const socket = openSocket(DASHBOARD_PATHS.state);
    this.#socket = socket;
    socket.onopen = () => {
      this.#listener.onOpen();
      this.watch(this.#watch);
    };
    socket.onmessage = ({ data }) => {
      this.#failures = 0;
      this.#listener.onMessage(JSON.parse(data));
    };
    socket.onclose = ({ reason }) => void this.#reconnect(reason);
  }

  async #reconnect(reason: string): Promise<void> {
    if (this.#isClosed) return;
    this.#listener.onClose(reason || 'the manager is unreachable');
    // A refused WebSocket does not tell its status, so ask whether the session has ended.
    if (!(await currentSession().catch(() => 'unknown'))) return;
    setTimeout(() => this.#connect(), backoffMs(RECONNECT, ++this.#failures));
  }
}
