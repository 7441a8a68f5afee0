import type { FastifyRequest } from 'fastify';

/** Transforms a JSON response, or one item of a list or stream. */
export type ResponseFilter = (value: unknown) => unknown;

const filters = new WeakMap<FastifyRequest, ResponseFilter>();

export function setResponseFilter(request: FastifyRequest, filter: ResponseFilter): void {
  filters.set(request, filter);
}

/** Code that serializes JSON itself, instead of returning an object from a handler, must apply it. */
export function responseFilter(request: FastifyRequest): ResponseFilter | undefined {
  return filters.get(request);
}
