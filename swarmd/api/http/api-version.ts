import type { FastifyRequest } from 'fastify';
import { invalid } from '../../../common/base/errors.ts';
import { API_VERSION, MAX_API_VERSION, MIN_API_VERSION } from '../versions.ts';

const PREFIX = /^\/v(\d+)\.(\d+)(?=\/|\?|$)/;

export const withoutVersion = (url: string): string => url.replace(PREFIX, '') || '/';

/** Whether the client speaks an older API than `version`. Without one in the path it speaks ours. */
export function isOlderThan(version: string, request: FastifyRequest): boolean {
  return compare(askedVersion(request), version) < 0;
}

export function checkVersion(request: FastifyRequest): void {
  const asked = askedVersion(request);
  if (asked === API_VERSION) return;
  if (compare(asked, MIN_API_VERSION) < 0) {
    throw invalid(
      `client version ${asked} is too old. Minimum supported API version is ${MIN_API_VERSION}, please upgrade your client to a newer version`,
    );
  }
  if (compare(asked, MAX_API_VERSION) > 0) {
    throw invalid(
      `client version ${asked} is too new. Maximum supported API version is ${MAX_API_VERSION}`,
    );
  }
}

function askedVersion({ originalUrl }: FastifyRequest): string {
  const [, major, minor] = PREFIX.exec(originalUrl) ?? [];
  return major && minor ? `${major}.${minor}` : API_VERSION;
}

function compare(a: string, b: string): number {
  const [majorA = 0, minorA = 0] = a.split('.').map(Number);
  const [majorB = 0, minorB = 0] = b.split('.').map(Number);
  return majorA - majorB || minorA - minorB;
}
