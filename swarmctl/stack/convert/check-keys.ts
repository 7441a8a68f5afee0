import type { LoadedProject, Project } from '../../compose/project.ts';
import { ROUTES_KEY } from '../../compose/routes.ts';
import { SERVICE_POLICY_KEYS } from '../../compose/service-policies.ts';
import { POLICY_KEYS } from '../../compose/volume-policies.ts';
import { checkExtensionKey, optionsOf } from './extensions.ts';
import { KEY_RULES, type KeyRule } from './keys.ts';
import { Report } from './report.ts';
import { definedServices, type StackScope } from './scope.ts';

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
  checkTopLevelKeys({ project, loaded, report });
  for (const [key, service] of Object.entries(project.services))
    optionsOf('services.*', service, report.at('services', key));
  return report.asWarnings();
}

/** A top-level `x-` key of ours may hold an anchor, but then some service or volume has that key. */
export function checkTopLevelKeys(stack: Pick<StackScope, 'project' | 'loaded' | 'report'>): void {
  const { project, report } = stack;
  const services = definedServices(stack);
  if (project[ROUTES_KEY] && !services.some((one) => one[ROUTES_KEY]))
    report.at(ROUTES_KEY).warn('ignored: routes belong directly under a service');
  for (const key of SERVICE_POLICY_KEYS) {
    if (project[key] && services.every((one) => one[key] === undefined))
      report.at(key).warn('ignored: it belongs directly under a service');
  }
  const volumes = [
    ...Object.values(project.volumes ?? {}),
    ...services.flatMap((one) => one.volumes ?? []),
  ];
  for (const key of POLICY_KEYS) {
    if (project[key] && !volumes.some((volume) => volume?.[key]))
      report.at(key).warn('ignored: it belongs under a top-level volume');
  }
}

function visit(value: unknown, { rule, children }: KeyNode, path: string, report: Report): void {
  if (rule && !isOff(value)) {
    if (rule.outcome === 'warning') report.warn(rule.text);
    else if (rule.outcome === 'refused') report.refuse(rule.text);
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
