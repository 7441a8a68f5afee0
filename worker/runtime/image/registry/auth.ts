import { SwarmError } from '../../../../common/base/errors.ts';
import { hasCredentials } from '../../../../common/docker/images/registry-auth.ts';
import type { RegistryAuth } from '../store/types.ts';
import { httpUrl, type RegistryConnection } from './connection.ts';
import { readErrors } from './errors.ts';
import type { RegistryResponse } from './response.ts';

/** One challenge of a `WWW-Authenticate` header. */
export interface Challenge {
  readonly scheme: 'basic' | 'bearer';
  readonly parameters: Readonly<Record<string, string>>;
}

export interface TokenRequest {
  readonly auth: RegistryAuth | undefined;
  /** Such as `repository:app:pull`. */
  readonly scopes: readonly string[];
}

/** A scheme, or a parameter with a quoted or a plain value. */
const CHALLENGE_PART = /([\w-]+)(?:\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s,]*)))?/g;

/** The header's Bearer challenge, or else its Basic one; undefined if it has neither. */
export function parseChallenge(header: string): Challenge | undefined {
  const offered = new Map<string, Record<string, string>>();
  let parameters: Record<string, string> = {};
  for (const [, name = '', quoted, plain] of header.matchAll(CHALLENGE_PART)) {
    const key = name.toLowerCase();
    const value = quoted?.replace(/\\(.)/g, '$1') ?? plain;
    if (value !== undefined) parameters[key] = value;
    else if (/^(basic|bearer|digest|negotiate|ntlm)$/.test(key)) {
      parameters = {};
      if (!offered.has(key)) offered.set(key, parameters);
    }
  }
  const scheme = (['bearer', 'basic'] as const).find((one) => offered.has(one));
  return scheme && { scheme, parameters: offered.get(scheme) ?? {} };
}

export const challengeOf = (response: RegistryResponse): Challenge | undefined =>
  parseChallenge(response.header('www-authenticate'));

/** The `Authorization` value for Basic authentication; undefined for anonymous access. */
export function basicAuthorization(auth: RegistryAuth | undefined): string | undefined {
  if (!auth?.username) return undefined;
  const pair = `${auth.username}:${auth.password ?? ''}`;
  return `Basic ${Buffer.from(pair).toString('base64')}`;
}

/** Gets a bearer token from the challenge's realm. Throws SWM_UNAUTHENTICATED if it refuses. */
export async function fetchToken(
  connection: RegistryConnection,
  challenge: Challenge,
  request: TokenRequest,
): Promise<string> {
  const { realm = '', service = '' } = challenge.parameters;
  if (realm === '') {
    throw new SwarmError('SWM_UNAUTHENTICATED', 'the registry did not specify a token server');
  }
  const url = httpUrl(realm, await connection.origin());
  const { auth } = request;
  const [first, second] = auth?.identitytoken ? [postGrant, getToken] : [getToken, postGrant];
  let response = await first(connection, url, { ...request, service });
  // Some token servers implement only one of the two methods.
  if ((response.status === 404 || response.status === 405) && auth?.password) {
    response.discard();
    response = await second(connection, url, { ...request, service });
  }
  if (!response.ok) throw await tokenFailure(response, realm, auth);
  const token = tokenIn(await response.text());
  if (token) return token;
  throw new SwarmError('SWM_UNAUTHENTICATED', `token server ${realm} returned no token`);
}

function getToken(
  connection: RegistryConnection,
  realm: URL,
  { auth, scopes, service }: TokenRequest & { service: string },
): Promise<RegistryResponse> {
  const url = new URL(realm);
  if (service) url.searchParams.set('service', service);
  for (const scope of scopes) url.searchParams.append('scope', scope);
  if (auth?.username) url.searchParams.set('account', auth.username);
  const authorizations = new Map([[url.origin, basicAuthorization(auth) ?? '']]);
  return connection.fetch(url.href, { authorizations });
}

/** OAuth 2. */
function postGrant(
  connection: RegistryConnection,
  realm: URL,
  { auth = {}, scopes, service }: TokenRequest & { service: string },
): Promise<RegistryResponse> {
  const { identitytoken, password = '', username = '' } = auth;
  const grant: Record<string, string> = identitytoken
    ? { grant_type: 'refresh_token', refresh_token: identitytoken }
    : { grant_type: 'password', username, password };
  const form = { ...grant, service, client_id: 'swarmd', scope: scopes.join(' ') };
  return connection.fetch(realm.href, {
    method: 'POST',
    headers: { 'content-type': 'application/x-www-form-urlencoded' },
    body: new URLSearchParams(form).toString(),
    isSecret: true,
  });
}

async function tokenFailure(
  response: RegistryResponse,
  realm: string,
  auth: RegistryAuth | undefined,
): Promise<SwarmError> {
  const { first, unexpected } = await readErrors(response);
  // OAuth answers an expired refresh token with 400.
  const isRefused = [401, 403, ...(auth?.identitytoken ? [400] : [])].includes(response.status);
  if (!isRefused) {
    return new SwarmError('SWM_UNAVAILABLE', `token server ${realm}: ${unexpected().message}`);
  }
  const usual = hasCredentials(auth) ? 'incorrect username or password' : 'authentication required';
  return new SwarmError('SWM_UNAUTHENTICATED', `unauthorized: ${first?.message || usual}`);
}

function tokenIn(body: string): string | undefined {
  try {
    const { access_token, token } = JSON.parse(body);
    return [access_token, token].find((one) => typeof one === 'string' && one !== '')?.trim();
  } catch {
    return undefined;
  }
}
