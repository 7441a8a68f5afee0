import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';

/** The folders of the npm packages that the input files of a bundle belong to. */
export function packagesIn(root: string, inputs: readonly string[]): string[] {
  const packages = inputs.flatMap((path) => {
    const [folder] = /^(?:.*\/)?node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? [];
    return folder ? [folder] : [];
  });
  return [...new Set(packages)].sort().map((path) => join(root, path));
}

/** The licences of the npm packages in `folders`, which most of them ask to go with the code. */
export function licensesOf(folders: readonly string[]): string {
  return folders
    .map((folder) => `${title(folder)}\n\n${texts(folder)}`)
    .join(`\n${'-'.repeat(72)}\n`);
}

function title(folder: string): string {
  const { name, version, license } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  return `${name} ${version}, ${license}`;
}

function texts(folder: string): string {
  const files = readdirSync(folder).filter((name) =>
    /^(licen[cs]e|notice|copying)/i.test(basename(name)),
  );
  return files.map((name) => readFileSync(join(folder, name), 'utf8').trim()).join('\n\n');
}
