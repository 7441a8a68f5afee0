import type { RouteGroup } from '../../components.ts';
import { notFound, notImplemented } from '../../http/errors.ts';
import type { ByWildcard } from '../../http/params.ts';

/** Docker's managed plugins. This engine has none: volumes, networks and logs are its own. */
export const pluginRoutes: RouteGroup = (app) => {
  app.get('/plugins', async () => []);

  // A name has slashes, and what is asked of it stands behind them.
  app.all<ByWildcard>('/plugins/*', async ({ method, params }) => {
    const path = params['*'];
    if (['create', 'privileges', 'pull'].includes(path)) {
      throw notImplemented(
        'plugins are not supported: only the built-in volume, network and log drivers are available',
      );
    }
    const name = method === 'DELETE' ? path : path.replace(/\/[^/]*$/, '');
    throw notFound(`plugin "${name}" not found`);
  });
};
