import { engineRoutes } from '../engine-routes.ts';
import type { Case, Request } from '../request.ts';

const READS_JSON =
  /\/(auth|create|connect|disconnect|exec|init|join|unlock|update)$|^POST \/exec\/.*start$/;

/** They read no JSON, although their names look like it. */
const READS_OTHER = new Set(['POST /images/create', 'POST /plugins/create']);

/** Bodies that are no JSON object. */
const FAULTY: Readonly<Record<string, Pick<Request, 'text' | 'headers'>>> = {
  'no body': {},
  'empty body': { text: '' },
  'cut JSON': { text: '{"a":' },
  'bad JSON': { text: '{a: 1}' },
  'a list': { text: '[]' },
  null: { text: 'null' },
  'two objects': { text: '{} {}' },
  text: { text: '{}', headers: { 'content-type': 'text/plain' } },
  'no content type': { text: '{}', headers: {} },
  'a charset': { text: '{"a":', headers: { 'content-type': 'application/json; charset=utf-8' } },
};

const served = Object.entries(engineRoutes)
  // What is built or plugged in is not compared.
  .filter(([topic]) => topic !== 'building' && topic !== 'plugins')
  .flatMap(([, routes]) => routes)
  // It wants a web socket.
  .filter((route) => !route.endsWith('/ws'));

/** Every route with the id of nothing, and every route with a body with faulty ones. */
export const routeCases: readonly Case[] = served.flatMap((route) => [
  ...(route.includes('{') ? [unknownId(route)] : []),
  ...(READS_JSON.test(route) && !READS_OTHER.has(route) ? faultyBodies(route) : []),
]);

const SWARM_ROUTE = /^\w+ \/(configs|nodes|secrets|services|swarm|tasks)\b/;

export const swarmRouteCases = routeCases.filter(({ name }) => SWARM_ROUTE.test(name));
export const nodeRouteCases = routeCases.filter(({ name }) => !SWARM_ROUTE.test(name));

function unknownId(route: string): Case {
  const query = { path: '/', version: '1', name: 'other', repo: 'other' };
  const body = READS_JSON.test(route) ? { body: {} } : {};
  return { name: `${route} of nothing`, steps: [{ ...requestOf(route), query, ...body }] };
}

function faultyBodies(route: string): Case[] {
  return Object.entries(FAULTY).map(([name, body]) => ({
    name: `${route} with ${name}`,
    steps: [{ ...requestOf(route), query: { version: '1' }, ...body }],
  }));
}

function requestOf(route: string): Pick<Request, 'method' | 'path'> {
  const [method = '', path = ''] = route.split(' ');
  return { method, path: path.replace(/\{\w+\}/, 'nothing') };
}
