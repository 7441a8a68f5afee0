/** `npm run build -- docs` writes the route table of docs/reference/roles.md; a test compares the two. */

import { readFile, writeFile } from 'node:fs/promises';
import { GRANTS, type Right, ROLES, roleHas } from '../../../common/api/access/roles.ts';
import { ROUTE_TABLE } from '../../../swarmd/api/access/route-table.ts';

export const PAGE = 'docs/reference/roles.md';
const BEGIN = '<!-- routes -->\n';

if (process.argv[2] === '--write') await writeFile(PAGE, withRoutes(await readFile(PAGE, 'utf8')));

function leastRole(right: Right): string {
  const grant = GRANTS.some((each) => each === right) ? `, or the grant \`${right}\`` : '';
  return `${ROLES.find((role) => roleHas(role, right))}${grant}`;
}

export function withRoutes(page: string): string {
  const rows = Object.entries(ROUTE_TABLE).map(
    ([route, [right, action]]) => `| \`${route}\` | ${leastRole(right)} | ${action} |\n`,
  );
  const head = '| Route | Least role | Action |\n|---|---|---|\n';
  return `${page.slice(0, page.indexOf(BEGIN))}${BEGIN}${head}${rows.join('')}<!-- end -->\n`;
}
