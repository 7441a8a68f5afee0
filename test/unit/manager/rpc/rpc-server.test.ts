import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { Client, credentials, ServerCredentials, type ServerDuplexStream } from '@grpc/grpc-js';
import { systemClock } from '../../../../common/async/clock.ts';
import { GRPC_OPTIONS } from '../../../../common/system/grpc/options.ts';
import { RpcServer } from '../../../../manager/rpc/rpc-server.ts';
import { onEnd } from '../../../support/cleanup.ts';
import { eventually } from '../../../support/eventually.ts';
import { freeAddr } from '../../../support/loopback.ts';

const same = (bytes: Buffer) => bytes;
const talk = {
  path: '/test/talk',
  requestStream: true,
  responseStream: true,
  requestDeserialize: same,
  responseSerialize: same,
};

test('a server that stops ends the streams that nobody else would', async (t) => {
  const security = { serverCredentials: () => ServerCredentials.createInsecure() };
  const server = new RpcServer({ clock: systemClock, security, interceptors: [] });
  const ended: string[] = [];
  const greet = (call: ServerDuplexStream<Buffer, Buffer>) =>
    call.once('cancelled', () => ended.push('server')).write(Buffer.from('hello'));
  server.add({ talk }, { talk: greet });
  const addr = await freeAddr();
  await server.listen(addr);
  const client = new Client(addr, credentials.createInsecure(), GRPC_OPTIONS);
  onEnd(t, () => client.close());
  const stream = client.makeBidiStreamRequest(talk.path, same, same);
  onEnd(t, () => stream.cancel());
  stream.on('error', () => ended.push('client'));
  await once(stream, 'data');

  await server.stop();
  await eventually(() => assert.deepEqual(ended.sort(), ['client', 'server']));
});
