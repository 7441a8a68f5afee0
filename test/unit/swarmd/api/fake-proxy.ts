import { EventEmitter, on } from 'node:events';
import type {
  AccessLogEntry,
  AccessLogQuery,
  EntryProxy,
  RouteStats,
} from '../../../../netdriver/index.ts';
import { EntryListeners } from '../../../../proto/gen/swarm/routes.ts';

export class FakeProxy implements Pick<EntryProxy, 'error' | 'listeners' | 'stats' | 'logs'> {
  routes: RouteStats[] = [];
  failure: string | undefined;
  readonly #entries: AccessLogEntry[] = [];
  readonly #live = new EventEmitter();

  get followers(): number {
    return this.#live.listenerCount('entry');
  }

  error(): string | undefined {
    return this.failure;
  }

  listeners(): EntryListeners {
    return EntryListeners.create({ httpPort: 80, httpsPort: 443 });
  }

  async stats(): Promise<readonly RouteStats[]> {
    return this.routes;
  }

  log(
    Route: string,
    Path: string,
    second: number,
    TaskID = '',
    more: Partial<AccessLogEntry> = {},
  ): void {
    const Time = new Date(Date.UTC(2100, 0, 1, 0, 0, second)).toISOString();
    const request = { Client: '192.0.2.1', Method: 'GET', Host: 'shop.test', Path };
    const entry = {
      Time,
      Route,
      ...request,
      Status: 200,
      Bytes: 5,
      DurationMs: 0,
      TaskID,
      ...more,
    };
    this.#entries.push(entry);
    this.#live.emit('entry', entry);
  }

  async *logs(
    { routes, hosts, tail, follow }: AccessLogQuery,
    signal: AbortSignal,
  ): AsyncIterable<AccessLogEntry> {
    const isWanted = ({ Route, Host }: AccessLogEntry) =>
      !routes || (Route ? routes.includes(Route) : hosts?.includes(Host));
    const live = follow ? on(this.#live, 'entry', { signal }) : [];
    if (tail > 0) yield* this.#entries.filter(isWanted).slice(-tail);
    for await (const entries of live) yield* entries.filter(isWanted);
  }
}
