import type { FastifyRequest } from 'fastify';
import { JsonReader } from '../../../common/docker/json-reader.ts';
import { invalid } from '../../../common/errors.ts';
import type { Platform } from '../../../worker/index.ts';
import { Query } from './query.ts';

/** The OCI platforms in a query parameter, which has one JSON object each time it is given. */
export function platformsOf(request: FastifyRequest, key: 'platform' | 'platforms'): Platform[] {
  return new Query(request).jsons(key).flatMap((value) => {
    const json = new JsonReader({ [key]: value }).object(key);
    if (!json) return [];
    const [os, architecture] = [json.string('os'), json.string('architecture')];
    if (!os || !architecture) throw invalid(`${key}: both os and architecture must be given`);
    const variant = json.string('variant');
    return [{ os, architecture, ...(variant ? { variant } : {}) }];
  });
}
