import type { FastifyRequest } from 'fastify';
import { checkJsonLimits } from '../../../common/docker/json-limits.ts';
import { REQUEST_LIMITS } from '../../../common/limits/http.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { type RegistryAuth, registryDomain } from '../../../worker/index.ts';
import { badRequest } from './errors.ts';

const FIELDS = ['username', 'password', 'identitytoken', 'registrytoken', 'serveraddress'] as const;

/** The header X-Registry-Auth as it came; '' when it is missing or says nothing. */
export function registryAuthHeader(request: FastifyRequest): string {
  const header = request.headers['x-registry-auth'];
  const text = (Array.isArray(header) ? header[0] : header) ?? '';
  checkLimit(REQUEST_LIMITS.registryAuth, 'X-Registry-Auth', text.length);
  return text === '' || Object.keys(decode(text)).length === 0 ? '' : text;
}

/** The credentials in the header: base 64 (either alphabet) of a JSON object. */
export function registryAuth(request: FastifyRequest): RegistryAuth | undefined {
  const text = registryAuthHeader(request);
  return text === '' ? undefined : credentials(decode(text));
}

/**
 * The credentials in the header X-Registry-Config, by the domain of their registry. Clients name it
 * as their configuration does, and may have more below its address: of those the shortest is the login.
 */
export function registryConfig(request: FastifyRequest): Record<string, RegistryAuth> {
  const header = request.headers['x-registry-config'];
  if (typeof header !== 'string' || header === '') return {};
  checkLimit(REQUEST_LIMITS.registryConfig, 'X-Registry-Config', header.length);
  const entries = Object.entries(decode(header, 'X-Registry-Config'));
  const logins = entries
    .sort(([one], [other]) => other.length - one.length)
    .flatMap(([server, json]) => {
      const auth = credentials((json ?? {}) as Record<string, unknown>);
      return auth ? [[registryDomain(server), auth]] : [];
    });
  return Object.fromEntries(logins);
}

function credentials(json: Record<string, unknown>): RegistryAuth | undefined {
  const entries = FIELDS.flatMap((field) => {
    const value = json[field];
    return typeof value === 'string' && value !== '' ? [[field, value]] : [];
  });
  return entries.length > 0 ? (Object.fromEntries(entries) as RegistryAuth) : undefined;
}

function decode(text: string, header = 'X-Registry-Auth'): Record<string, unknown> {
  const decoded = Buffer.from(text, 'base64').toString('utf8');
  checkJsonLimits(decoded, header);
  try {
    const json: unknown = JSON.parse(decoded);
    if (typeof json === 'object' && json !== null) return json as Record<string, unknown>;
  } catch {
    // Falls through to the same answer.
  }
  throw badRequest(`invalid ${header} header: expected a base64-encoded JSON object`);
}
