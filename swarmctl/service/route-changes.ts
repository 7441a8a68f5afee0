import { isSwarmError } from '../../common/base/errors.ts';
import { normalizeHost, normalizePath, parseRouteName } from '../../common/edge/routes/address.ts';
import { formatRoutes } from '../../common/edge/routes/format.ts';
import { parseRoute, parseRoutes } from '../../common/edge/routes/parse.ts';
import { routeName } from '../../common/edge/routes/route.ts';
import { CliError } from '../base/cli-error.ts';
import { toMap } from '../options/parse.ts';

/** The label `swarm.routes` after `--route-rm` and `--route-add`. A replaced route keeps its place. */
export function changeRoutes(
  label: string,
  add: readonly string[],
  remove: readonly string[],
): string {
  try {
    const routes = new Map(parseRoutes(label).map((route) => [routeName(route), route]));
    const names = [...routes.keys()];
    for (const text of remove) routes.delete(removedName(text, names));
    // Parsing the additions as a label refuses a route that is given twice.
    const added = parseRoutes(formatRoutes(add.map(parseRoute)));
    for (const route of added) routes.set(routeName(route), route);
    return formatRoutes([...routes.values()]);
  } catch (error) {
    if (!isSwarmError(error)) throw error;
    throw new CliError(`invalid route: ${error.message}\n${error.hint ?? ''}`.trimEnd());
  }
}

function removedName(text: string, names: readonly string[]): string {
  const name = nameOf(text);
  // A path may itself end like a port.
  const found = [name, name.replace(/\/?:\d+$/, '')].find((one) => names.includes(one));
  if (found) return found;
  throw new CliError(`the service has no route ${name}; it has ${names.join(', ') || 'none'}`);
}

/** Accepts a name, a URL, or the syntax of `--route-add`. */
function nameOf(text: string): string {
  const fields = text.split(',').map((field) => field.trim());
  const { host, path } = toMap(fields);
  const address = parseRouteName(host === undefined ? (fields[0] ?? '') : normalizeHost(host));
  return routeName({ host: address.host, path: address.path ?? normalizePath(path ?? '/') });
}
