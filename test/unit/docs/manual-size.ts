/** Prints the pages and words of each part of the manual. `npm run build -- docs` and a test run it. */
import { readFileSync } from 'node:fs';

/** By heading of the index, the pages that it lists first. */
export function partsOfManual(): Map<string, string[]> {
  const seen = new Set<string>();
  const sections = readFileSync('docs/README.md', 'utf8').split(/^## /m).slice(1);
  return new Map(
    sections.map((section) => {
      const links = section.matchAll(/\]\((\w[\w/-]*\.md)\)/g);
      const paths = Array.from(links, ([, path]) => `docs/${path}`);
      return [
        section.split('\n')[0] ?? '',
        paths.filter((path) => !seen.has(path) && seen.add(path)),
      ];
    }),
  );
}

export function sizeReport(): string[] {
  const words = (path: string) => readFileSync(path, 'utf8').match(/\S*\w\S*/g)?.length ?? 0;
  return Array.from(partsOfManual(), ([part, paths]) => {
    const total = paths.reduce((sum, path) => sum + words(path), 0);
    return `${part.padEnd(12)}${String(paths.length).padStart(3)} pages${String(total).padStart(8)} words`;
  });
}

if (process.argv.includes('--print')) console.log(sizeReport().join('\n'));
