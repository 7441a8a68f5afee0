import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';

const SKIPPED = new Set(['.git', 'node_modules', 'dist', 'gen', 'testdata']);

/** Every file that belongs to the sources, relative to the root of the repository. */
export const files: readonly string[] = walk('.');

interface CodeBlock {
  readonly language: string;
  /** A line that ends in a backslash is joined with the next. */
  readonly lines: readonly string[];
}

export interface Page {
  readonly path: string;
  /** Without code blocks. */
  readonly prose: string;
  readonly blocks: readonly CodeBlock[];
  /** What its prose has between backticks. */
  readonly spans: readonly string[];
}

/** All documentation: every Markdown file. */
export const pages: readonly Page[] = files
  .filter((path) => path.endsWith('.md'))
  .map((path) => parsePage(path, readFileSync(path, 'utf8')));

function walk(directory: string): string[] {
  return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    if (SKIPPED.has(entry.name)) return [];
    const path = join(directory, entry.name);
    return entry.isDirectory() ? walk(path) : [relative('.', path)];
  });
}

export function parsePage(path: string, text: string): Page {
  const fenced = /^ *```(.*)\n([\s\S]*?)^ *```$/gm;
  const blocks = Array.from(text.matchAll(fenced), ([, language = '', code = '']) => ({
    language,
    lines: code.replaceAll('\\\n', '').split('\n'),
  }));
  const prose = text.replace(fenced, '');
  const spans = Array.from(prose.matchAll(/`([^`]+)`/g), ([, span = '']) => oneLine(span));
  return { path, prose, blocks, spans };
}

function oneLine(text: string): string {
  return text.replace(/\s+/g, ' ');
}
