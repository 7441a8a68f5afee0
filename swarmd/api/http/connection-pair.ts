import { type Duplex, duplexPair } from 'node:stream';

/** An in-process connection. Unlike a plain `duplexPair`, each side closes when the other is destroyed. */
export function connectionPair(): { client: Duplex; server: Duplex } {
  const [client, server] = duplexPair();
  client.once('close', () => server.destroy());
  server.once('close', () => server.writableFinished || client.destroy());
  return { client, server };
}
