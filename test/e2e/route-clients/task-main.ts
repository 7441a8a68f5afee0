// The routed application: HTTP, server-sent events and WebSocket on port 8000, gRPC on 9000.
import { createServer } from 'node:http';
import {
  Server,
  ServerCredentials,
  type ServerDuplexStream,
  type sendUnaryData,
  status,
} from '@grpc/grpc-js';
import { WebSocketServer } from 'ws';
import { ECHO_SERVICE } from './echo-service.ts';

const server = createServer(async (request, response) => {
  if (request.url === '/events') {
    response.setHeader('content-type', 'text/event-stream').write('data: tick\n\n');
    return;
  }
  let bytes = 0;
  for await (const chunk of request) bytes += chunk.length;
  response.setHeader('content-type', 'text/plain');
  response.end(`${request.method} ${request.url} ${bytes} ${request.headers['x-forwarded-for']}`);
});
new WebSocketServer({ server }).on('connection', (socket) => {
  socket.on('error', () => {}).on('message', (data) => socket.send(String(data)));
});

const grpc = new Server();
grpc.addService(ECHO_SERVICE, {
  chat: (call: ServerDuplexStream<string, string>) => call.pipe(call),
  refuse: (_call: unknown, reply: sendUnaryData<string>) =>
    reply({ code: status.NOT_FOUND, details: 'no such order' }),
});
grpc.bindAsync('0.0.0.0:9000', ServerCredentials.createInsecure(), () => server.listen(8000));
