import type { LoadedProject, Project } from '../../compose/project.ts';
import { checkExtensionKey, optionsOf } from './extensions.ts';
import { KEY_RULES, type KeyRule } from './keys.ts';
import { checkTopLevelPolicies } from './mounts/volume-policies.ts';
import { Report } from './report.ts';
import { checkTopLevelRoutes } from './service/routes.ts';
import { checkTopLevelServicePolicies } from './service/service-policies.ts';

interface KeyNode {
  rule?: KeyRule;
  readonly children: Map<string, KeyNode>;
}

function keyTree(hasRules: boolean): KeyNode {
  const root: KeyNode = { children: new Map() };
  for (const [path, rule] of KEY_RULES) {
    let node = root;
    for (const step of path.split(/\.|(?=\[\])/)) {
      const child = node.children.get(step) ?? { children: new Map() };
      node.children.set(step, child);
      node = child;
    }
    if (hasRules) node.rule = rule;
  }
  return root;
}

/** Reports the keys that the table does not honour, and misplaced or misspelt `x-` keys. */
export function checkKeys(project: Project, report: Report): void {
  visit(project, keyTree(true), '', report);
}

/** Only the misplaced and misspelt `x-` keys. They are valid Compose, so the loader accepts them. */
export function extensionWarnings(loaded: LoadedProject): string[] {
  const { project } = loaded;
  const report = new Report((path) => loaded.locate(path));
  visit(project, keyTree(false), '', report);
  checkTopLevelRoutes({ project, loaded, report });
  checkTopLevelServicePolicies({ project, loaded, report });
  checkTopLevelPolicies({ project, loaded, report });
  for (const [key, service] of Object.entries(project.services))
    optionsOf('services.*', service, report.at('services', key));
  return report.asWarnings();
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
