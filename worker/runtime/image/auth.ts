import { errorMessage, SwarmError } from '../../../common/errors.ts';
import { readAnswer } from './documents.ts';
import type { RegistryConnection } from './registry-connection.ts';
import type { RegistryAuth } from './types.ts';

/** A registry's `WWW-Authenticate` answer. */
export interface Challenge {
  readonly scheme: 'basic' | 'bearer';
  readonly parameters: Readonly<Record<string, string>>;
}

/** Undefined for schemes that are not known. */
export function parseChallenge(header: string): Challenge | undefined {
  const [, scheme = '', rest = ''] = /^\s*(\w+)\s*(.*)$/s.exec(header) ?? [];
  const lower = scheme.toLowerCase();
  if (lower !== 'basic' && lower !== 'bearer') return undefined;
  const parameters: Record<string, string> = {};
  for (const [, key = '', quoted, plain] of rest.matchAll(/\b(\w+)=(?:"([^"]*)"|([^\s,]+))/g)) {
    parameters[key.toLowerCase()] = quoted ?? plain ?? '';
  }
  return { scheme: lower, parameters };
}

/** The credentials' `Authorization` value for HTTP basic, or undefined for anonymous access. */
export function basicAuthorization(auth: RegistryAuth | undefined): string | undefined {
  if (!auth?.username) return undefined;
  const pair = `${auth.username}:${auth.password ?? ''}`;
  return `Basic ${Buffer.from(pair).toString('base64')}`;
}

/**
 * Gets a bearer token from the realm that a registry named, for `scopes` like `repository:app:pull`.
 * Throws SWM_UNAUTHENTICATED when the credentials are refused.
 */
export async function fetchToken(
  connection: RegistryConnection,
  challenge: Challenge,
  init: { auth: RegistryAuth | undefined; scopes: readonly string[] },
): Promise<string> {
  const { auth, scopes } = init;
  const { realm = '', service } = challenge.parameters;
  if (!URL.canParse(realm)) {
    throw new SwarmError('SWM_UNAUTHENTICATED', 'the registry did not specify a token server');
  }
  const response = auth?.identitytoken
    ? await connection.fetch(realm, {
        method: 'POST',
        body: new URLSearchParams({
          grant_type: 'refresh_token',
          service: service ?? '',
          client_id: 'swarmd',
          scope: scopes.join(' '),
          refresh_token: auth.identitytoken,
        }),
      })
    : await connection.fetch(tokenUrl(realm, service, scopes, auth), {
        headers: basicHeader(auth),
      });
  if (response.status === 401 || response.status === 403) {
    await response.body?.cancel();
    throw new SwarmError('SWM_UNAUTHENTICATED', 'unauthorized: incorrect username or password');
  }
  if (!response.ok) {
    const text = await readAnswer(response).catch(errorMessage);
    throw new SwarmError('SWM_UNAVAILABLE', `token server ${realm}: ${response.status} ${text}`);
  }
  const body = JSON.parse(await readAnswer(response)) as { token?: string; access_token?: string };
  const token = body.token ?? body.access_token;
  if (token) return token;
  throw new SwarmError('SWM_UNAUTHENTICATED', `token server ${realm} returned no token`);
}

function tokenUrl(
  realm: string,
  service: string | undefined,
  scopes: readonly string[],
  auth: RegistryAuth | undefined,
): string {
  const url = new URL(realm);
  if (service) url.searchParams.set('service', service);
  for (const scope of scopes) url.searchParams.append('scope', scope);
  if (auth?.username) url.searchParams.set('account', auth.username);
  return url.href;
}

function basicHeader(auth: RegistryAuth | undefined): Record<string, string> {
  const authorization = basicAuthorization(auth);
  return authorization ? { authorization } : {};
}
