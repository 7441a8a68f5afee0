import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConfigWriter } from './config-writer.ts';

test('the writes bench stays within the limit of configs, however many it creates', async () => {
  const limit = 11;
  const stored = new Set<string>();
  const api = {
    async call<T>(method: string, path: string, body?: unknown): Promise<T> {
      const ID = (body as { Name: string } | undefined)?.Name;
      if (method === 'DELETE') assert.ok(stored.delete(path));
      else assert.ok(stored.add(`/configs/${ID}`).size <= limit, 'too many configs');
      return { ID } as T;
    },
  };
  const configs = new ConfigWriter(limit);
  for (let round = 0; round < 10; round++) {
    await configs.prune(api);
    for (let i = 0; i < configs.burst; i++) await configs.create(api, Buffer.from('a'));
  }
});
