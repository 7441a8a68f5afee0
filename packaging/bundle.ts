import { bundleCli } from './bundle-cli.ts';
import { bundleDaemon } from './bundle-daemon.ts';
import { bundleDashboard } from './dashboard.ts';
import { packagesIn } from './licenses.ts';

/** Writes both programs and the dashboard to `directory`. Resolves with the npm packages in them. */
export async function bundle(root: string, directory: string): Promise<string[]> {
  const [daemon, cli, dashboard] = await Promise.all([
    bundleDaemon(root, directory),
    bundleCli(root, directory),
    bundleDashboard(root, directory),
  ]);
  return [
    ...new Set([...packagesIn(root, [...Object.keys(daemon.inputs), ...cli]), ...dashboard]),
  ].sort();
}
