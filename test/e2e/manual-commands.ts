/** Reads commands from the manual's pages, so that tests run exactly what readers see. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

export interface Step {
  readonly host: string;
  readonly command: string;
  /** Lines that the output must contain, in this order. `…` matches any text. */
  readonly output: string[];
}

/** The commands of the `sh` block that contains `text`, without comments. */
export function commandsOf(page: string, text: string): string[] {
  const block = blocks(page, 'sh').find((lines) => lines.some((line) => line.includes(text)));
  assert.ok(block, `${page} has no block with "${text}"`);
  return block.map((line) => line.replace(/\s+#.*/, ''));
}

/** The steps of all `console` blocks, in which `HOST# ` or `HOST$ ` is the prompt. */
export function stepsOf(page: string): Step[] {
  const steps: Step[] = [];
  for (const line of blocks(page, 'console').flat()) {
    const [, host, command] = /^([\w-]+)[#$] (.+)$/.exec(line) ?? [];
    if (host && command) steps.push({ host, command, output: [] });
    else steps.at(-1)?.output.push(line);
  }
  return steps;
}

/** Ignores column widths, and lines that the page leaves out. */
export function assertOutput({ command, output }: Step, actual: string): void {
  const squeezed = (line: string) => line.trim().replace(/\s+/g, ' ');
  const literal = (text: string) => text.trim().replace(/[$()*+.?[\\\]^{|}]/g, '\\$&');
  let rest = actual.split('\n').map(squeezed);
  for (const line of output) {
    const pattern = new RegExp(`^${squeezed(line).split('…').map(literal).join('.*')}$`);
    const index = rest.findIndex((candidate) => pattern.test(candidate));
    assert.ok(index >= 0, `"${command}" did not print "${line}":\n${actual}`);
    rest = rest.slice(index + 1);
  }
}

/** The lines of each code block in `language`. */
export function blocks(page: string, language: string): string[][] {
  const found = textOf(page).matchAll(/^```(\w*)\n([\s\S]*?)\n```$/gm);
  return Array.from(found)
    .filter(([, name]) => name === language)
    .map(([, , text = '']) => text.split('\n'));
}

/** A whole page, or for `PATH#ANCHOR` the second-level section with that anchor. */
function textOf(page: string): string {
  const [path = '', anchor] = page.split('#');
  const text = readFileSync(path, 'utf8');
  if (anchor === undefined) return text;
  const section = text
    .split(/^## /m)
    .find((part) => part.toLowerCase().replaceAll(' ', '-').startsWith(`${anchor}\n`));
  assert.ok(section, `${path} has no section #${anchor}`);
  return section;
}
