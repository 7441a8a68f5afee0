import type { Api } from './api.ts';

const CONCURRENT_REMOVALS = 128;

/** Creates any number of configs over time in a swarm that holds at most `limit` at once. */
export class ConfigWriter {
  /** The most configs that may be created between two calls of `prune`. */
  readonly burst: number;
  readonly #ids: string[] = [];
  #names = 0;

  constructor(limit: number) {
    this.burst = Math.floor(limit / 2);
  }

  async create(api: Pick<Api, 'call'>, value: Buffer): Promise<void> {
    const body = { Name: `config-${++this.#names}`, Data: value.toString('base64') };
    const { ID } = await api.call<{ ID: string }>('POST', '/configs/create', body);
    this.#ids.push(ID);
  }

  /** Removes configs until another burst fits. */
  async prune(api: Pick<Api, 'call'>): Promise<void> {
    const remove = async () => {
      while (this.#ids.length > this.burst) await api.call('DELETE', `/configs/${this.#ids.pop()}`);
    };
    await Promise.all(Array.from({ length: CONCURRENT_REMOVALS }, remove));
  }
}
