// Preloaded into the daemons of a lab. Adds routes below /_observed to both sockets.
import { subscribe } from 'node:diagnostics_channel';

const peerCalls = [];

subscribe('fastify.initialization', ({ fastify }) => {
  const routes = [];
  fastify.get('/_observed/routes', async () => routes);
  fastify.get('/_observed/peer-calls', async () => peerCalls);
  // The stall counter has no sample, and so no labels, until the event loop has been blocked.
  fastify.get('/_observed/stall', async () =>
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200),
  );
  fastify.addHook('onRoute', ({ method, url }) => {
    routes.push(...[method].flat().map((verb) => `${verb} ${url}`));
  });
});

// Calls from other nodes are the only ones that arrive over TLS.
subscribe('http.server.request.start', ({ request, response, socket }) => {
  if (!socket.encrypted) return;
  const { method, url, headers } = request;
  const end = response.end;
  response.end = (body, ...rest) => {
    const text = typeof body === 'string' ? body : '';
    peerCalls.push({ method, url, headers: Object.keys(headers), body: text });
    return end.call(response, body, ...rest);
  };
});
