import type { Agent, Dispatcher } from 'undici';
import { readAtMost } from '../../../../common/async/read-at-most.ts';
import { RESPONSE_LIMITS } from '../../../../common/limits/http.ts';
import type { Members } from './members.ts';
import { keyOf, proofOf } from './proof.ts';
import type { DownloadReport } from './tracker.ts';

const RESPONSE_TIMEOUT_MS = 4_000;
/** What does not come is looked for elsewhere long before. */
const IDLE_TIMEOUT_MS = 30_000;
const RESPONSE_BYTES_MAX = RESPONSE_LIMITS.nodeAcknowledgement.max;

type Init = Pick<Dispatcher.RequestOptions, 'body' | 'headers' | 'signal'> & { method?: 'POST' };

/** Asks other members over connections that are kept for a while. */
export class MemberClient {
  readonly #members: Members;
  #agent: Promise<Agent> | undefined;

  constructor(components: { members: Members }) {
    this.#members = components.members;
  }

  async #newAgent(): Promise<Agent> {
    const { Agent } = await import('../../http-agents.ts');
    return new Agent({
      headersTimeout: RESPONSE_TIMEOUT_MS,
      bodyTimeout: IDLE_TIMEOUT_MS,
      connect: ({ hostname }, callback) => {
        const late = AbortSignal.timeout(RESPONSE_TIMEOUT_MS);
        this.#members.dial(nodeIdOf(hostname), late).then(
          (connection) => callback(null, connection),
          (error: Error) => callback(error, null),
        );
      },
    });
  }

  async close(): Promise<void> {
    await (await this.#agent)?.destroy();
  }

  /** Where the tracker `nodeId` sends this node for a blob. */
  async turn(nodeId: string, turn: DownloadReport): Promise<string | undefined> {
    const { from } = (await this.#post(nodeId, '/turns', turn)) as { from?: string };
    return from;
  }

  /** Which of the blobs the member has whole. */
  async holdings(nodeId: string, keys: readonly string[]): Promise<readonly string[]> {
    const answer = (await this.#post(nodeId, '/holdings', { keys })) as { keys?: string[] };
    return answer.keys ?? [];
  }

  /** Rejects when the member does not have it, has no room for another reader, or falls silent. */
  async *blob(
    nodeId: string,
    digest: string,
    start: number,
    signal?: AbortSignal,
  ): AsyncGenerator<Uint8Array> {
    const ends = { client: this.#members.nodeId ?? '', server: nodeId };
    const headers = { 'x-proof': proofOf(digest, ends), range: `bytes=${start}-` };
    const init = { headers, ...(signal ? { signal } : {}) };
    const { body, statusCode } = await this.#request(nodeId, `/blobs/${keyOf(digest)}`, init);
    if (statusCode === 200) return yield* body as AsyncIterable<Uint8Array>;
    await body.dump();
    throw new Error(`node ${nodeId} returned HTTP ${statusCode} for ${digest}`);
  }

  async #post(nodeId: string, path: string, message: object): Promise<unknown> {
    const init = { method: 'POST', body: JSON.stringify(message) } as const;
    const { body, statusCode } = await this.#request(nodeId, path, init);
    const tooLong = () => new Error(`the response from node ${nodeId} is too large`);
    const answer = await readAtMost(body, RESPONSE_BYTES_MAX, tooLong);
    if (statusCode !== 200) throw new Error(`node ${nodeId} returned HTTP ${statusCode}`);
    return JSON.parse(answer.toString('utf8'));
  }

  async #request(nodeId: string, path: string, init: Init): Promise<Dispatcher.ResponseData> {
    this.#agent ??= this.#newAgent();
    const agent = await this.#agent;
    // An id alone might be read as an address.
    return agent.request({ origin: `http://node-${nodeId}`, path, method: 'GET', ...init });
  }
}

const nodeIdOf = (hostname: string): string => hostname.replace('node-', '');
