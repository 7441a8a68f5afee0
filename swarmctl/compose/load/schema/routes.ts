/** The schema and the checks of `x-routes`. */
import { isSwarmError, type SwarmError } from '../../../../common/base/errors.ts';
import { ROUTE_KEYS } from '../../../../common/edge/routes/parse.ts';
import { type Route, routeName } from '../../../../common/edge/routes/route.ts';
import { ComposeError } from '../../compose-error.ts';
import type { ModelPath, Project } from '../../project.ts';
import { ROUTES_KEY, routeOf, type WrittenRoute } from '../../routes.ts';
import { entriesOf, errorAt, fingerprint, itemsOf, pathText, plain, type Tree } from '../tree.ts';
import { option, string } from './scalars.ts';
import { list, object, type Scope } from './schema.ts';
import { oneOrMany } from './short-forms.ts';

const allow = list(string, {
  expand: oneOrMany,
  expected: 'a string or a list',
  complete: (tree, _scope, path) => {
    if (itemsOf(tree).length > 0) return tree;
    throw errorAt(tree.at, `${pathText(path)} is empty; omit it to allow all clients`);
  },
});

const longForm = object(
  { ...Object.fromEntries(ROUTE_KEYS.map((key) => [key.replace('-', '_'), option])), allow },
  { expand: withUnderscores },
);

/** An override replaces the route of the same host and path. */
export const routes = list(
  { ...string, expected: 'HOST[/PATH]:PORT or a mapping', orMapping: longForm },
  {
    expand: (tree, scope, path) => checkUnique(oneOrMany(tree, scope, path), path),
    identity: (item) => nameOf(item) ?? fingerprint(item),
  },
);

/** `project` has the enabled services only. */
export function checkRoutes(project: Project, locate: (path: ModelPath) => string): void {
  const owners = new Map<string, string>();
  for (const [key, service] of Object.entries(project.services)) {
    for (const [index, written] of (service[ROUTES_KEY] ?? []).entries()) {
      const path = ['services', key, ROUTES_KEY, index];
      const refusal = (text: string) =>
        new ComposeError(locate(path), `${pathText(path)}: ${text}`);
      if (isLoneOption(written)) {
        throw refusal('an option without its route; within [ ], quote a route that has commas');
      }
      const route = routeOrError(written);
      if (isSwarmError(route))
        throw refusal([route.message, route.hint].filter(Boolean).join('. '));
      const name = routeName(route);
      if (owners.has(name)) {
        throw refusal(
          `service "${owners.get(name)}" also has the route ${name}; change the host or path, or drop inherited routes with "${ROUTES_KEY}: !reset []"`,
        );
      }
      owners.set(name, key);
    }
  }
}

function isLoneOption(written: WrittenRoute): boolean {
  return typeof written === 'string' && ROUTE_KEYS.includes(written.replace(/=[^,]*$/, ''));
}

function withUnderscores(tree: Tree, _scope: Scope, path: ModelPath): Tree {
  const entries = new Map<string, Tree>();
  for (const [written, entry] of entriesOf(tree)) {
    if (written.includes('.')) {
      throw errorAt(entry.at, `${pathText(path)}: write HOST:PORT without a space after the colon`);
    }
    const key = ROUTE_KEYS.includes(written) ? written.replace('-', '_') : written;
    if (entries.has(key)) throw errorAt(entry.at, `${pathText(path)} has "${key}" twice`);
    entries.set(key, entry);
  }
  return { at: tree.at, value: entries };
}

/** Within one list, a repeated route is a mistake rather than an override. */
function checkUnique(tree: Tree, path: ModelPath): Tree {
  const seen = new Set<string>();
  for (const item of itemsOf(tree)) {
    const name = item.tag === '!reset' ? undefined : nameOf(item);
    if (name === undefined) continue;
    if (seen.has(name)) throw errorAt(item.at, `${pathText(path)} has the route ${name} twice`);
    seen.add(name);
  }
  return tree;
}

/** Undefined for an invalid route, which `checkRoutes` reports if its service is enabled. */
function nameOf(item: Tree): string | undefined {
  const route = routeOrError((plain(item) ?? '') as WrittenRoute);
  return isSwarmError(route) ? undefined : routeName(route);
}

function routeOrError(written: WrittenRoute): Route | SwarmError {
  try {
    return routeOf(written);
  } catch (error) {
    if (isSwarmError(error)) return error;
    throw error;
  }
}
