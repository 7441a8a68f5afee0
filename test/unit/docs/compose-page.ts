/** `npm run build -- docs` writes the tables of the reference page from the converter's; a test compares the two. */
import { readFileSync, writeFileSync } from 'node:fs';
import { EXTENSION_OPTIONS } from '../../../swarmctl/stack/convert/extensions.ts';
import { KEY_SECTIONS, type KeySection } from '../../../swarmctl/stack/convert/keys.ts';

export const PAGE = 'docs/reference/compose-keys.md';
const MARKER =
  '<!-- The rest is generated from swarmctl/stack/convert by `npm run build -- docs`. -->\n';

export function withGenerated(page: string): string {
  const options = Object.entries(EXTENSION_OPTIONS).flatMap(([place, entries]) =>
    Object.entries(entries).map(([name, text]) => `| \`${place}\` | \`${name}\` | ${text} |`),
  );
  const table = ['| On | Option | Effect |', '|---|---|---|', ...options, ''].join('\n');
  return [page.split(MARKER)[0] + MARKER, table, ...KEY_SECTIONS.map(sectionText)].join('\n');
}

function sectionText({ title, prefix, rules }: KeySection): string {
  const rows = rules.map(
    ({ keys, outcome, text }) => `| ${keyList(keys)} | ${outcome} | ${text} |`,
  );
  const place = prefix ? [`Below \`${prefix}\`.`, ''] : [];
  return [
    `## ${title}`,
    '',
    ...place,
    '| Keys | Outcome | Effect |',
    '|---|---|---|',
    ...rows,
    '',
  ].join('\n');
}

/** Siblings share their parent: `logging.{driver, options}`. */
function keyList(keys: string): string {
  const groups = new Map<string, string[]>();
  for (const key of keys.split(' ')) {
    const parent = key.includes('.') ? key.replace(/[^.]*$/, '') : key;
    groups.set(parent, [...(groups.get(parent) ?? []), key.slice(parent.length)]);
  }
  return [...groups]
    .map(([parent, names]) => `\`${parent}${names.length > 1 ? `{${names.join(', ')}}` : names}\``)
    .join(', ');
}

if (process.argv[2] === '--write') writeFileSync(PAGE, withGenerated(readFileSync(PAGE, 'utf8')));
