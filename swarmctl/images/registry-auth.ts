import type { Caller } from '../output/context.ts';
import { LoginStore, serverOf } from './login-store.ts';
import { parseImage } from './reference.ts';

/** The header X-Registry-Auth for an image; it encodes an empty object if there is no login. */
export async function registryAuth(image: string, { env, err }: Caller): Promise<string> {
  const server = serverOf(parseImage(image).domain);
  return encoded((await new LoginStore({ env, err }).get(server, warnOnce(err))) ?? {});
}

/** The header X-Registry-Config: all logins, by the address of their registry. */
export async function registryConfig({ env, err }: Caller): Promise<string> {
  const store = new LoginStore({ env, err });
  const warn = warnOnce(err);
  const logins: Record<string, object> = {};
  for (const server of store.servers) {
    const login = await store.get(server, warn);
    if (login) logins[server] = login;
  }
  return encoded(logins);
}

function warnOnce(err: Caller['err']): (text: string) => void {
  const shown = new Set<string>();
  return (text) => {
    if (!shown.has(text)) err.write(`WARNING: ${text}\n`);
    shown.add(text);
  };
}

function encoded(json: object): string {
  return Buffer.from(JSON.stringify(json)).toString('base64url');
}
