import type { SwarmError } from '../../../common/base/errors.ts';
import { REQUEST_LIMITS } from '../../../common/limits/http.ts';
import { limitExceeded } from '../../../common/limits/limit.ts';

const { path, queryParameters } = REQUEST_LIMITS;

/** The error for a URL that is too big to route and parse. */
export function urlLimitError(url: string): SwarmError | undefined {
  if (url.length <= path.max) return undefined;
  const queryAt = url.indexOf('?');
  const pathLength = queryAt < 0 ? url.length : queryAt;
  if (pathLength > path.max) return limitExceeded(path, 'path', pathLength);
  let count = 1;
  for (let at = pathLength; at < url.length; at++) if (url[at] === '&') count++;
  return count > queryParameters.max ? limitExceeded(queryParameters, 'query', count) : undefined;
}
