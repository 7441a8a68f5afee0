import type { FastifyRequest } from 'fastify';
import { invalid } from '../../../common/base/errors.ts';
import {
  decodeAuthHeader,
  decodeRegistryAuth,
  type RegistryAuth,
  readAuthConfig,
} from '../../../common/docker/images/registry-auth.ts';
import { REQUEST_LIMITS } from '../../../common/limits/http.ts';
import { checkLimit, type Limit } from '../../../common/limits/limit.ts';
import { registryDomain } from '../../../worker/index.ts';

const AUTH = 'X-Registry-Auth';
const CONFIG = 'X-Registry-Config';

/**
 * X-Registry-Auth as a service stores it; '' if it is missing or empty. A malformed header is refused,
 * because it would only show later, as tasks that cannot pull.
 */
export function registryAuthHeader(request: FastifyRequest): string {
  const text = headerOf(request, AUTH, REQUEST_LIMITS.registryAuth);
  const json = text === '' ? {} : decodeAuthHeader(text, AUTH);
  if (!json) throw invalid(`invalid ${AUTH} header: expected a base64-encoded JSON object`);
  return Object.keys(json).length === 0 ? '' : text;
}

/**
 * The credentials in X-Registry-Auth. A malformed header means anonymous access, as in Docker: clients
 * send placeholders, because old daemons required the header.
 */
export function registryAuth(request: FastifyRequest): RegistryAuth | undefined {
  return decodeRegistryAuth(headerOf(request, AUTH, REQUEST_LIMITS.registryAuth));
}

/**
 * The credentials in X-Registry-Config, by registry domain. A client may have several keys for one
 * registry, such as URLs with paths; the shortest wins.
 */
export function registryConfig(request: FastifyRequest): Record<string, RegistryAuth> {
  const text = headerOf(request, CONFIG, REQUEST_LIMITS.registryConfig);
  const logins = Object.entries(decodeAuthHeader(text, CONFIG) ?? {})
    .sort(([one], [other]) => other.length - one.length)
    .flatMap(([server, json]) => {
      const auth = readAuthConfig(json);
      return auth ? [[registryDomain(server), auth]] : [];
    });
  return Object.fromEntries(logins);
}

function headerOf(request: FastifyRequest, name: string, limit: Limit): string {
  const [text = ''] = [request.headers[name.toLowerCase()]].flat();
  checkLimit(limit, name, text.length);
  return text;
}
