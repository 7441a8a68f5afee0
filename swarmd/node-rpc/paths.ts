import type { FastifyRequest } from 'fastify';
import type { Filters } from '../api/http/filters.ts';

/** The query as the router has parsed it. A second parser could find parameters that the guard has not. */
export function queryOf({ query }: FastifyRequest): URLSearchParams {
  const entries = Object.entries(query as Record<string, string | string[]>);
  return new URLSearchParams(
    entries.flatMap(([key, values]) =>
      [values].flat().map((value): [string, string] => [key, value]),
    ),
  );
}

/** `path` with the query of a request. */
export function withQuery(request: FastifyRequest, path: string): string {
  const query = queryOf(request).toString();
  return query === '' ? path : `${path}?${query}`;
}

/** `path` with the request's query, keeping only the filters in `keys`. */
export function withFilters(
  request: FastifyRequest,
  path: string,
  { filters, keys }: { readonly filters: Filters; readonly keys: readonly string[] },
): string {
  const query = queryOf(request);
  const given = keys.filter((key) => filters.has(key)).map((key) => [key, filters.values(key)]);
  query.set('filters', JSON.stringify(Object.fromEntries(given)));
  return `${path}?${query}`;
}
