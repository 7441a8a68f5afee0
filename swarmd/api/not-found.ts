import type { FastifyReply, FastifyRequest } from 'fastify';
import type { ErrorBody } from './http/errors.ts';

export function notFoundHandler(_request: FastifyRequest, reply: FastifyReply) {
  return reply
    .code(404)
    .send({ message: 'page not found', code: 'SWM_NOT_FOUND' } satisfies ErrorBody);
}
