import assert from 'node:assert/strict';
import { Api, type ApiAnswer } from '../../bench/support/api.ts';
import { fieldEntries } from './entries.ts';

// biome-ignore lint/suspicious/noExplicitAny: responses of several releases have no common type
type Json = any;

/** A client of one socket that adds the status and the fields of each response to `entries`. */
export class RecordingClient {
  readonly api: Api;
  readonly #socket: string;
  readonly #entries: string[];
  #routes: readonly string[] = [];

  constructor(socket: 'node' | 'cluster', path: string, entries: string[]) {
    this.api = new Api(path);
    this.#socket = socket;
    this.#entries = entries;
  }

  /** Records the route table. The names of path parameters are not part of the API. */
  async readRoutes(): Promise<void> {
    const routes = await this.api.call<string[]>('GET', '/_observed/routes');
    this.#routes = routes.map((route) => route.replace(/:\w+/g, ':id'));
    this.#entries.push(...this.#routes.map((route) => `route ${this.#socket} ${route}`));
  }

  hasRoute(route: string): boolean {
    return this.#routes.includes(route);
  }

  /**
   * `request` is a method and a path; parts in braces are recorded as `:id`. A failure is not
   * recorded: an older release lacks some routes, and a newer one then lacks their entries.
   */
  async send(request: string, body?: unknown): Promise<ApiAnswer> {
    const [method = '', path = ''] = request.replace(/[{}]/g, '').split(' ');
    const response = await this.api.send(method, path, { body });
    if (response.status >= 300) return response;
    const name = `${this.#socket} ${request.replace(/\{.*?\}/g, ':id').replace(/\?.*/, '')}`;
    const values =
      typeof response.body === 'string'
        ? (response.body.match(/^\{.*\}\r?$/gm) ?? []).map((line) => JSON.parse(line))
        : [response.body];
    this.#entries.push(
      `status ${name} ${response.status}`,
      ...values.flatMap((value) => fieldEntries(`field ${name}`, value)),
    );
    return response;
  }

  /** For a step that later ones depend on. Resolves with the body. */
  async must(request: string, body?: unknown): Promise<Json> {
    const response = await this.send(request, body);
    assert.ok(response.status < 300, `${request}: ${JSON.stringify(response)}`);
    return response.body;
  }
}
