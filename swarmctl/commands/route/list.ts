import type { Command } from 'commander';
import type { ApiRoute } from '../../../common/api/routes.ts';
import { parseRouteName } from '../../../common/edge/routes/address.ts';
import { wildcardOf } from '../../../common/edge/routes/route.ts';
import { selectRoutes } from '../../../common/edge/routes/select.ts';
import { CliError } from '../../base/cli-error.ts';
import { ApiError, filtersQuery } from '../../client/client.ts';
import { filterOption } from '../../options/parse.ts';
import type { Context } from '../../output/context.ts';
import { addInspect } from '../../output/inspect.ts';
import { type Column, LIST_FORMAT, type ListOptions, printList } from '../../output/list.ts';

const COLUMNS: readonly Column<ApiRoute>[] = [
  { key: 'Name', header: 'ROUTE', value: ({ Name }) => Name },
  { key: 'Host', header: 'HOST', value: ({ Host }) => Host, hidden: true },
  { key: 'Path', header: 'PATH', value: ({ Path }) => Path, hidden: true },
  { key: 'URL', header: 'URL', value: ({ URL }) => URL, hidden: true },
  { key: 'Spec', header: 'SPEC', value: ({ Spec }) => Spec, hidden: true },
  { key: 'Stack', header: 'STACK', value: ({ Stack }) => Stack, hidden: true },
  { key: 'ServiceName', header: 'SERVICE', value: ({ ServiceName }) => ServiceName },
  {
    key: 'Port',
    header: 'PORT',
    value: ({ Port }) => `${Port}`,
    cell: ({ Port }) => `${Port || 'redirect'}`,
  },
  { key: 'TLS', header: 'TLS', value: ({ TLS }) => TLS },
  {
    key: 'ReadyTasks',
    header: 'TASKS',
    value: ({ ReadyTasks }) => `${ReadyTasks}`,
    cell: ({ Port, ReadyTasks }) => (Port ? `${ReadyTasks}` : '-'),
  },
  { key: 'State', header: 'STATE', value: ({ State }) => State },
  { key: 'Message', header: 'MESSAGE', value: ({ Message }) => Message },
];

export function register(parent: Command, context: Context): void {
  parent
    .command('ls')
    .alias('list')
    .description('List routes and their state')
    .option(...filterOption('host, service, stack, state or tls'))
    .option(...LIST_FORMAT)
    .option('-q, --quiet', 'print names only')
    .action(async (flags: ListOptions & { filter: string[] }) => {
      const routes = await context.api.get<ApiRoute[]>('/routes', filtersQuery(flags.filter));
      printList(context, routes, COLUMNS, flags, ({ Name }) => Name);
    });
  addInspect(parent, context, {
    kind: 'route',
    fetch: (name) => findRoute(context, name),
    missing: (name) => `no such route: ${name}`,
  }).description(
    'Show the route that serves a HOST[/PATH] or URL, with its state and counters on each entry node',
  );
}

async function findRoute({ api }: Context, name: string): Promise<ApiRoute> {
  const { host, path } = parseRouteName(name);
  const query = { nodes: 1, ...filtersQuery([`host=${host}`, `host=${wildcardOf(host)}`]) };
  const routes = selectRoutes(await api.get<ApiRoute[]>('/routes', query), { host });
  const [route] =
    path === undefined && routes.length === 1
      ? routes
      : selectRoutes(routes, { host, path: path ?? '/' });
  if (route) return route;
  if (routes.length === 0) throw new ApiError(404, 'no such route', 'SWM_NOT_FOUND');
  throw new CliError(
    `no route serves ${name}; the host has ${routes.map(({ Name }) => Name).join(', ')}`,
  );
}
