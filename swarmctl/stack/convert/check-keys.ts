import type { Project } from '../../compose/project.ts';
import { checkExtensionKey } from './extensions.ts';
import { KEY_RULES, type KeyRule } from './keys.ts';
import type { Report } from './report.ts';

interface KeyNode {
  rule?: KeyRule;
  readonly children: Map<string, KeyNode>;
}

const ROOT: KeyNode = { children: new Map() };
for (const [path, rule] of KEY_RULES) {
  let node = ROOT;
  for (const step of path.split(/\.|(?=\[\])/)) {
    const child = node.children.get(step) ?? { children: new Map() };
    node.children.set(step, child);
    node = child;
  }
  node.rule = rule;
}

/** Reports the keys that the table does not honour, and misplaced or misspelt `x-` keys. */
export function checkKeys(project: Project, report: Report): void {
  visit(project, ROOT, '', report);
}

function visit(value: unknown, { rule, children }: KeyNode, path: string, report: Report): void {
  if (rule && rule.outcome !== 'honoured' && !isOff(value)) {
    if (rule.outcome === 'warning') report.warn(rule.text);
    else report.refuse(rule.text);
  }
  if (children.size === 0 || typeof value !== 'object' || value === null) return;
  const wildcard = ['*', '[]'].find((step) => children.has(step));
  for (const [key, item] of Object.entries(value)) {
    const step = wildcard ?? key;
    const child = children.get(step);
    const at = report.at(Array.isArray(value) ? Number(key) : key);
    if (child) visit(item, child, `${path}${path && step !== '[]' ? '.' : ''}${step}`, at);
    // Top-level `x-` keys hold anchors, under any name.
    else if (path && key.startsWith('x-')) checkExtensionKey(path, key, at);
  }
}

/** A value that asks for nothing needs no message. */
function isOff(value: unknown): boolean {
  return !value || (typeof value === 'object' && Object.keys(value).length === 0);
}
