/** `npm run build -- docs` writes the table of docs/reference/labels.md; a test compares the two. */

import { readFile, writeFile } from 'node:fs/promises';
import { LABEL_TABLE } from '../../../common/workloads/labels/table.ts';
import { optionLabel } from '../../../common/workloads/options/labels.ts';
import { SERVICE_OPTION_NAMES, SERVICE_OPTIONS } from '../../../common/workloads/options/table.ts';

export const PAGE = 'docs/reference/labels.md';
const BEGIN = '<!-- labels -->\n';

if (process.argv[2] === '--write') await writeFile(PAGE, withLabels(await readFile(PAGE, 'utf8')));

export function withLabels(page: string): string {
  const rows = [...LABEL_TABLE].map(([key, { writer, on, summary }]) => {
    const meaning = summary.replace(/^./, (first) => first.toUpperCase()).replaceAll('|', '\\|');
    return `| \`${key}\` | ${on.join(', ')} | ${optionWriter(key) ?? writer} | ${meaning} |\n`;
  });
  const head = '| Label | On | Written by | Meaning |\n|---|---|---|---|\n';
  return `${page.slice(0, page.indexOf(BEGIN))}${BEGIN}${head}${rows.join('')}<!-- end -->\n`;
}

/** Of a container option that reaches the host with some values. */
function optionWriter(key: string): string | undefined {
  const name = SERVICE_OPTION_NAMES.find((one) => optionLabel(one) === key);
  if (!name) return undefined;
  const { reachesHost } = SERVICE_OPTIONS[name];
  const byDefault = reachesHost('any');
  const exception = ['host', 'false', 'viewer'].find((value) => reachesHost(value) !== byDefault);
  const [usual, other] = byDefault ? ['admin', 'deployer'] : ['deployer', 'admin'];
  return exception ? `${usual}; ${other} for \`${exception}\`` : usual;
}
