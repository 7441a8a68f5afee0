import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TLSSocket } from 'node:tls';
import { Client } from '@grpc/grpc-js';
import { systemClock as clock } from '../../../../../common/async/clock.ts';
import { callUnary } from '../../../../../manager/rpc/unary.ts';
import { CAService } from '../../../../../proto/gen/swarm/ca.ts';
import { NodeRole } from '../../../../../proto/gen/swarm/types.ts';
import { onEnd } from '../../../../support/cleanup.ts';
import { startCaCluster } from './fixture.ts';

test("a client's certificate is parsed once per connection, not per call", async (t) => {
  const { addr, security } = await startCaCluster(t);
  const client = new Client(addr, security.clientCredentials(NodeRole.MANAGER));
  onEnd(t, () => client.close());
  const call = () => callUnary(client, CAService.getUnlockKey, {}, { clock, timeoutMs: 60_000 });
  await call();
  const parse = t.mock.method(TLSSocket.prototype, 'getPeerCertificate');
  for (let i = 0; i < 5; i++) await call();
  // The client asks for the server's certificate too, but not as a server.
  const atServer = parse.mock.calls.filter((each) => (each.this as { server?: unknown }).server);
  assert.equal(atServer.length, 0);
});
