/** `npm run build -- docs` writes the reference page from the tables in common/limits; a test compares the two. */
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Limit, LimitTable } from '../../../common/limits/limit.ts';

export const PAGE = 'docs/reference/limits.md';
const DIRECTORY = 'common/limits';
const ACRONYMS = /\b(api|gc|http|dns|json|cli)\b/gi;

const INTRO = `# Limits

<!-- Generated from common/limits by \`npm run build -- docs\`. -->

Every count, size, depth and duration that a request, an image, a template or a config file can carry has an upper
bound. A request over a limit is refused with HTTP 400, and the error names the field, the value and the limit.
An object that was stored before its limit existed still loads, and can be changed or removed.

Limits are not configurable. They are maxima, not sizing advice.
`;

export interface Section {
  readonly title: string;
  /** The doc comment of the table. */
  readonly intro: string;
  readonly limits: readonly Limit[];
}

export function limitsPage(sections: readonly Section[]): string {
  return [INTRO, ...sections.map(sectionText)].join('\n');
}

/** A section for each object that a module of the directory exports: there is no list to add a table to. */
export async function limitSections(): Promise<Section[]> {
  const sections: Section[] = [];
  for (const file of (await readdir(DIRECTORY)).sort()) {
    const source = await readFile(join(DIRECTORY, file), 'utf8');
    // The compiled test imports the compiled table.
    const module = file.replace(/ts$/, import.meta.url.endsWith('.js') ? 'js' : 'ts');
    const exported: object = await import(`../../../${DIRECTORY}/${module}`);
    const tables = Object.entries(exported)
      .filter(([, value]) => typeof value === 'object')
      .sort(([a], [b]) => source.indexOf(`const ${a} `) - source.indexOf(`const ${b} `));
    for (const [name, table] of tables) {
      if (!isTable(table)) throw new Error(`${name} of ${DIRECTORY}/${file} is not a LimitTable`);
      const limits = Object.values(table);
      sections.push({ title: titleOf(name), intro: commentOf(name, source), limits });
    }
  }
  return sections;
}

function isTable(value: object): value is LimitTable {
  return Object.values(value).every((limit) => limit?.subject && typeof limit.max === 'number');
}

/** `CONFIG_FILE_LIMITS` and `configFileLimits` are "Config file limits". */
function titleOf(name: string): string {
  const words = name.replace(/(?<=[a-z])(?=[A-Z])|_/g, ' ').toLowerCase();
  return capitalized(words.replace(ACRONYMS, (word) => word.toUpperCase()));
}

function commentOf(name: string, source: string): string {
  const before = source.slice(0, source.indexOf(`export const ${name} `)).trimEnd();
  if (!before.endsWith('*/')) return '';
  const comment = before.slice(before.lastIndexOf('/**') + 3, -2);
  return comment.replace(/^ *\* ?/gm, '').trim();
}

function sectionText({ title, intro, limits }: Section): string {
  const rows = limits.map((limit) => {
    const cells = [capitalized(limit.subject), amountOf(limit), limit.hint ?? ''];
    return `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  });
  const table = ['| Subject | Limit | Remedy |', '|---|---|---|', ...rows].join('\n');
  return `${[`## ${title}`, intro, table].filter(Boolean).join('\n\n')}\n`;
}

const MULTIPLES: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  bytes: { TiB: 2 ** 40, GiB: 2 ** 30, MiB: 2 ** 20, KiB: 2 ** 10 },
  seconds: { years: 365 * 86_400, days: 86_400, hours: 3_600 },
};

function amountOf({ max, unit }: Limit): string {
  const [name = unit, factor = 1] =
    Object.entries(MULTIPLES[unit ?? ''] ?? {}).find(([, size]) => max % size === 0) ?? [];
  const count = max / factor;
  const shown = count === 1 ? name?.replace(/s$/, '') : name;
  return [count.toLocaleString('en-US'), shown].filter(Boolean).join(' ');
}

function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

if (process.argv[2] === '--write') await writeFile(PAGE, limitsPage(await limitSections()));
