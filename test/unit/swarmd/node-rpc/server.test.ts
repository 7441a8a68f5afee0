import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { duplexPair } from 'node:stream';
import { test } from 'node:test';
import type { TLSSocket } from 'node:tls';
import { type Logger, pino } from 'pino';
import { GossipPeer } from '../../../../proto/gen/swarm/dispatcher.ts';
import { CALLER_HEADER } from '../../../../swarmd/node-rpc/protocol.ts';
import { NodeApiServer } from '../../../../swarmd/node-rpc/server/server.ts';
import { FakeNode } from '../api/bench.ts';

test('only managers are accepted, and the node logs the caller', async () => {
  const lines: string[] = [];
  const logger: Logger = pino({ base: null }, { write: (line) => void lines.push(line) });
  const server = new NodeApiServer({
    node: new FakeNode(),
    logger,
    route: (_request, response) => response.end('answer'),
    keepImage: async () => undefined,
  });
  const enter = (isManager: boolean) => {
    const [ours, theirs] = duplexPair();
    const connection = Object.assign(theirs, { setKeepAlive: () => theirs });
    const peer = GossipPeer.fromPartial({ nodeId: 'asker', isManager });
    server.accept(peer, connection as unknown as TLSSocket);
    return { ours, theirs };
  };
  assert.equal(enter(false).theirs.destroyed, true);
  const { ours } = enter(true);
  const headers = { [CALLER_HEADER]: 'certificate ann' };
  const asked = request({ path: '/v1.50/info', headers, createConnection: () => ours });
  asked.end();
  const [response] = (await once(asked, 'response')) as [IncomingMessage];
  assert.equal(response.statusCode, 200);
  const [refused, written] = lines.map((line) => JSON.parse(line));
  assert.deepEqual([refused.node, refused.level], ['asker', 40]);
  const { by, manager, method, url } = written;
  assert.deepEqual(
    { by, manager, method, url },
    { by: 'certificate ann', manager: 'asker', method: 'GET', url: '/v1.50/info' },
  );
});
