import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect } from 'node:net';
import { type TestContext, test } from 'node:test';
import { createServer } from 'node:tls';
import { promisify } from 'node:util';
import {
  Client,
  credentials,
  Server,
  ServerCredentials,
  ServerInterceptingCall,
  type ServerInterceptor,
  type sendUnaryData,
} from '@grpc/grpc-js';
import { GRPC_OPTIONS } from '../../../../common/system/grpc/options.ts';
import {
  listenersOf,
  sessionOf,
  withHandshakeTimeout,
  withServerName,
} from '../../../../manager/rpc/grpc-internals.ts';
import { onEnd } from '../../../support/cleanup.ts';
import { eventually } from '../../../support/eventually.ts';

const PATH = '/test/ping';
const EMPTY = Buffer.alloc(0);
const same = (bytes: Buffer): Buffer => bytes;

function bind(t: TestContext, server: Server, security: ServerCredentials): Promise<number> {
  onEnd(t, () => server.forceShutdown());
  return promisify(server.bindAsync).call(server, '127.0.0.1:0', security);
}

function ping(client: Client): Promise<unknown> {
  return new Promise((resolve) => client.makeUnaryRequest(PATH, same, same, EMPTY, resolve));
}

test('a call exposes the session that its listener accepted', async (t) => {
  let session: object | undefined;
  const record: ServerInterceptor = (_method, call) => {
    session = sessionOf(call);
    return new ServerInterceptingCall(call);
  };
  const server = new Server({ ...GRPC_OPTIONS, interceptors: [record] });
  const respond = (_call: unknown, done: sendUnaryData<Buffer>) => done(null, EMPTY);
  server.register(PATH, respond, same, same, 'unary');
  const port = await bind(t, server, ServerCredentials.createInsecure());
  const accepted = once(listenersOf(server)[0]!, 'session');
  const client = new Client(`127.0.0.1:${port}`, credentials.createInsecure(), GRPC_OPTIONS);
  onEnd(t, () => client.close());
  assert.ifError(await ping(client));
  assert.ok(session === (await accepted)[0]);
});

test('the handshake timeout reaches the TLS server', async (t) => {
  const server = new Server(GRPC_OPTIONS);
  const port = await bind(
    t,
    server,
    withHandshakeTimeout(ServerCredentials.createSsl(null, []), 1),
  );
  let code: string | undefined;
  listenersOf(server)[0]!.once('tlsClientError', (error: NodeJS.ErrnoException) => {
    code = error.code;
  });
  const socket = connect(port, '127.0.0.1').on('error', () => {});
  onEnd(t, () => socket.destroy());
  await eventually(() => assert.equal(code, 'ERR_TLS_HANDSHAKE_TIMEOUT'));
});

test('credentials set the SNI of their connections', async (t) => {
  const names: string[] = [];
  const server = createServer({
    SNICallback(name, done) {
      names.push(name);
      done(new Error('no certificate'));
    },
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onEnd(t, () => server.close());
  const { port } = server.address() as AddressInfo;
  const named = withServerName(credentials.createSsl(), 'swarm-manager');
  const client = new Client(`127.0.0.1:${port}`, named, GRPC_OPTIONS);
  onEnd(t, () => client.close());
  await ping(client);
  assert.equal(names[0], 'swarm-manager');
});
