import { checkJsonLimits } from '../../formats/json/limits.ts';
import { JsonReader } from '../../formats/json/reader.ts';

/** Docker's `AuthConfig`: the credentials for one registry. */
export interface RegistryAuth {
  username?: string;
  password?: string;
  identitytoken?: string;
  registrytoken?: string;
  serveraddress?: string;
}

const FIELDS = ['username', 'password', 'identitytoken', 'registrytoken', 'serveraddress'] as const;

export const hasCredentials = (auth: RegistryAuth | undefined): boolean =>
  Boolean(auth?.username || auth?.identitytoken || auth?.registrytoken);

/**
 * The JSON object in X-Registry-Auth or X-Registry-Config: base64 in either alphabet, with or without
 * padding. `null` is an empty object, as for Go. Undefined if the header holds anything else.
 */
export function decodeAuthHeader(text: string, name: string): Record<string, unknown> | undefined {
  const json = Buffer.from(text, 'base64').toString('utf8');
  checkJsonLimits(json, name);
  try {
    return asObject(JSON.parse(json) ?? {});
  } catch {
    return undefined;
  }
}

/** Reads an `AuthConfig`, whose keys are case-insensitive. Undefined if it has no field set. */
export function readAuthConfig(json: unknown): RegistryAuth | undefined {
  const reader = new JsonReader(asObject(json) ?? {});
  const text = (key: string) => {
    const value = reader.value(key);
    return typeof value === 'string' ? value : '';
  };
  const given = FIELDS.filter(text).map((key) => [key, text(key)]);
  const auth: RegistryAuth = { ...splitPair(text('auth')), ...Object.fromEntries(given) };
  return Object.keys(auth).length > 0 ? auth : undefined;
}

/** The credentials in an X-Registry-Auth header; undefined if it has none or is malformed. */
export function decodeRegistryAuth(header: string): RegistryAuth | undefined {
  if (header === '') return undefined;
  return readAuthConfig(decodeAuthHeader(header, 'X-Registry-Auth'));
}

/** The field `auth` is `username:password` in base64. */
function splitPair(encoded: string): RegistryAuth {
  const pair = Buffer.from(encoded, 'base64').toString('utf8');
  const colon = pair.indexOf(':');
  if (colon <= 0) return {};
  return { username: pair.slice(0, colon), password: pair.slice(colon + 1).replace(/\0+$/, '') };
}

function asObject(json: unknown): Record<string, unknown> | undefined {
  const isObject = typeof json === 'object' && json !== null && !Array.isArray(json);
  return isObject ? (json as Record<string, unknown>) : undefined;
}
