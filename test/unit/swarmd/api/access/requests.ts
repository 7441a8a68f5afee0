import { ROUTE_TABLE } from '../../../../../swarmd/api/access/route-table.ts';

export const APIS = ['node', 'cluster'] as const;
/** Makes streams end, and removals return at once. */
const QUERY = '?since=0.001&until=4102444800&stream=0&detach=1&stdout=1&tail=5';
/** Routes that daemon.ts adds, and routes of the cluster API alone, are 404 in a bench. */
export const isMissing = (text: string) => text.includes('page not found');

/** A request for each route, on the object of its type. */
export function requests(objects: Record<string, string>) {
  return Object.entries(ROUTE_TABLE).map(([route, [right, action, options]]) => {
    const [method = '', path = ''] = route.split(' ');
    const name = objects[action.split('.')[0] ?? ''] ?? 'nothing';
    const query = path === '/events' ? `?since=1&until=${Date.now() / 1000}` : QUERY;
    return {
      route,
      right,
      action,
      options,
      method,
      url: `${path.replaceAll('{id}', name)}${query}`,
    };
  });
}
