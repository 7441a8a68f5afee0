import { DASHBOARD_PATHS, type StateMessage, type Watch } from '../../common/dashboard.ts';
import { currentSession, openSocket } from './session.ts';

const FIRST_RETRY_MS = 500;
const LAST_RETRY_MS = 10_000;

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
  #retryMs = FIRST_RETRY_MS;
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
      this.#retryMs = FIRST_RETRY_MS;
      this.#listener.onMessage(JSON.parse(data));
    };
    socket.onclose = ({ reason }) => void this.#reconnect(reason);
  }

  async #reconnect(reason: string): Promise<void> {
    if (this.#isClosed) return;
    this.#listener.onClose(reason || 'the manager is unreachable');
    // A refused WebSocket does not tell its status, so ask whether the session has ended.
    if (!(await currentSession().catch(() => 'unknown'))) return;
    setTimeout(() => this.#connect(), this.#retryMs);
    this.#retryMs = Math.min(2 * this.#retryMs, LAST_RETRY_MS);
  }
}
