/** `npm run build -- docs` writes what docs/reference/api.md has from the code; a test compares the two. */

import { readFile, writeFile } from 'node:fs/promises';
import { IGNORED_FIELDS } from '../../../swarmd/api/ignored-fields.ts';
import { DROPPED } from '../../compat/api-fields/no-effect.ts';
import { engineRoutes } from '../../compat/differential/engine-routes.ts';
import { reasons } from '../../compat/differential/known.ts';
import { type ApiBench, apiBench } from '../swarmd/api/bench.ts';

export const PAGE = 'docs/reference/api.md';

if (process.argv[2] === '--write') {
  await writeFile(PAGE, await withGenerated(await readFile(PAGE, 'utf8')));
}

/** `page` with new text between `<!-- NAME -->` and `<!-- end -->`, for each part that is generated. */
export async function withGenerated(page: string): Promise<string> {
  const parts = { routes: await routeTable(), ignored: ignored(), differences: differences() };
  return Object.entries(parts).reduce((text, [name, part]) => {
    const [begin, end] = [`<!-- ${name} -->\n`, '<!-- end -->'];
    const from = text.indexOf(begin) + begin.length;
    if (from < begin.length) throw new Error(`${PAGE} has no place for ${name}`);
    return `${text.slice(0, from)}${part}\n${text.slice(text.indexOf(end, from))}`;
  }, page);
}

/** A row for each path of the Engine API: the methods that are served, and those that are not. */
async function routeTable(): Promise<string> {
  const bench = await apiBench();
  const rows = ['| Path | Served | Not supported |', '|---|---|---|'];
  for (const path of new Set(routes().map(([, path]) => path))) {
    const served: string[] = [];
    const refused: string[] = [];
    for (const [method] of routes().filter(([, other]) => other === path)) {
      const status = await refusal(bench, method, path);
      if (status === undefined) served.push(method);
      else refused.push(`${method} (${status})`);
    }
    rows.push(`| \`${path}\` | ${served.join(', ')} | ${refused.join(', ')} |`);
  }
  return rows.join('\n');
}

function routes(): [method: string, path: string][] {
  return Object.values(engineRoutes)
    .flat()
    .map((route) => route.split(' ') as [string, string]);
}

/** The status of a route that never succeeds; undefined for one that is served. */
async function refusal({ app }: ApiBench, method: string, path: string) {
  // Nothing has this name, and the time is over: no answer goes on.
  const url = `${path.replace(/\{\w+\}/, 'nothing')}?until=1`;
  const { statusCode, body } = await app.inject({ method: method as 'GET', url });
  if (statusCode === 501) return '501';
  // No plugin can be installed, so a request for one never succeeds.
  const isNeverFound = statusCode === 404 && path.startsWith('/plugins/');
  return isNeverFound || body.includes('"page not found"') ? '404' : undefined;
}

function ignored(): string {
  const dropped = DROPPED.flatMap(({ fields, reason }) =>
    Object.entries(fields).map(([route, paths]) => ({
      routes: [route],
      fields: paths.split(' '),
      reason,
    })),
  );
  const code = (names: readonly string[]) => names.map((name) => `\`${name}\``).join(', ');
  const rows = [...IGNORED_FIELDS, ...dropped].map(
    ({ routes, fields, reason }) => `| ${code(routes)} | ${code(fields)} | ${reason} |`,
  );
  return ['| Request | Fields | Why |', '|---|---|---|', ...rows.sort()].join('\n');
}

function differences(): string {
  const rows = Object.values(reasons).flatMap(({ where, reason }) =>
    where ? [`| ${where} | ${reason} |`] : [],
  );
  return ['| Request | Difference |', '|---|---|', ...rows].join('\n');
}
