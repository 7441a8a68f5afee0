// Translates the API's changed fields into Compose's words, for the CLI and the dashboard.

import {
  type FieldChange,
  POLICY_FIELD,
  ROUTE_FIELD,
  STACK_IMAGE_LABEL,
  STACK_LABEL,
  type StackChange,
} from '../api/stacks/stack.ts';
import { groupBy } from '../base/group-by.ts';
import { SEED_LABEL } from '../data/volume-policy.ts';
import { entryLines, policyRule, type Scope, SEEDED } from './plan-entries.ts';
import { findRule, labelRule } from './plan-keys.ts';
import { type Line, pairText, transition, valueLines } from './plan-values.ts';

const FORCE_UPDATE = 'TaskTemplate.ForceUpdate';
const IMAGE = 'TaskTemplate.ContainerSpec.Image';
const MODES: Readonly<Record<string, string>> = {
  Replicated: 'replicated',
  Global: 'global',
  ReplicatedJob: 'replicated-job',
  GlobalJob: 'global-job',
};
const SIDECAR = /^TaskTemplate\.Sidecars\[([^\]]*)\]\./;
const ROUTE = new RegExp(`^${ROUTE_FIELD}\\[(.*)\\](\\.Service)?$`, 's');
const POLICY = new RegExp(`^${POLICY_FIELD}\\[(.*)\\]\\.([^\\]]+)$`, 's');
/** The keys whose change replaces no task. */
const OF_SERVICE =
  /^(deploy\.(replicas|max_concurrent|labels|update_config|rollback_config)|x-(canary|autoscale|swarm\.(cron|rebalance))|volumes\..*\.x-(standby|backup|snapshot)|state$|registry_auth$)/;

/** The lines for one object of a plan. A restart always has a line that explains it. */
export function changeLines(
  { Action, Fields = [], Kind, Name, Restarts }: StackChange,
  scope: Scope = {},
): Line[] {
  const all = translate(Fields, { ...scope, service: Name });
  const lines = all.filter(({ isMinor }) => !isMinor);
  if (Kind !== 'service' || Action === 'create') return lines;
  const isCause = ({ key }: Line) => !OF_SERVICE.test(key);
  if (!Restarts) return lines.length > 0 || all.length === 0 ? lines : [reason(NO_EFFECT)];
  if (lines.some(isCause)) return lines;
  const causes = all.filter(isCause);
  if (causes.length > 0) return [...lines, ...causes];
  return [...lines, reason(Action === 'replace' ? REPLACED : UNSEEN)];
}

/** The lines for the fields alone. Empty only if `fields` is. */
export function fieldLines(fields: readonly FieldChange[], scope: Scope = {}): Line[] {
  const all = translate(fields, scope);
  const lines = all.filter(({ isMinor }) => !isMinor);
  return lines.length > 0 ? lines : all;
}

const NO_EFFECT = 'only defaults or internal labels differ';
const REPLACED = 'the service cannot be updated in place';
const UNSEEN =
  'a failed or unfinished update is tried again, a job runs again, or a list is reordered';
const FORCED = 'a forced restart';
const FORCED_BY_STACK = 'a dependency restarts, or its tasks have failed';

function reason(text: string): Line {
  return { key: 'reason', text };
}

function translate(fields: readonly FieldChange[], scope: Scope): Line[] {
  const byPath = new Map(fields.map((field) => [field.Path, field]));
  const isNew = byPath.has('Name') && byPath.get('Name')?.From === undefined;
  const lines = [...groupBy(fields, groupOf)].flatMap(([group, members]): Line[] => {
    if (group === 'Mode') return modeLines(members, isNew);
    const sidecar = SIDECAR.exec(group)?.[1];
    if (sidecar !== undefined) return sidecarLines(sidecar, members, scope);
    const rule = findRule(group)?.rule;
    if (rule?.kind !== 'entries') return members.flatMap((one) => leafLines(one, scope));
    const relative = members.map((one) => ({ ...one, Path: one.Path.slice(group.length) }));
    return entryLines(rule.key, relative, scope);
  });
  const implied = impliedLines(byPath, lines, isNew);
  return lines.map((line) => (implied(line) ? { ...line, isMinor: true } : line));
}

/** The path that a field shares with those that are translated together with it. */
function groupOf({ Path }: FieldChange): string {
  if (Path.startsWith('Mode.')) return 'Mode';
  const found = findRule(Path);
  const isEntry = found?.rule.kind === 'entries' && found.rest.startsWith('[');
  return SIDECAR.exec(Path)?.[0] ?? (isEntry ? Path.slice(0, -found.rest.length) : Path);
}

/** Finds what the platform has added to the user's file, or derived from it. */
function impliedLines(
  byPath: ReadonlyMap<string, FieldChange>,
  lines: readonly Line[],
  isNew: boolean,
): (line: Line) => boolean {
  const to = (path: string) => byPath.get(path)?.To;
  const stack = to(`Labels.${STACK_LABEL}`);
  const hasStackDefaults =
    stack !== undefined &&
    to('UpdateConfig.FailureAction') === 'rollback' &&
    to('UpdateConfig.Order') === to('RollbackConfig.Order');
  const networks = lines.filter(({ key }) => key === 'networks');
  const hasSeedChange = [...byPath.keys()].some((path) => path.endsWith(`.Labels.${SEED_LABEL}`));
  return ({ key, text }) => {
    // The line of a mount stands for its files.
    if (text.endsWith(SEEDED)) return hasSeedChange && !text.startsWith('~');
    // The registry reports an image's platforms.
    if (key === 'platform') return byPath.has(IMAGE) && (to(IMAGE) ?? '').includes('@');
    if (!isNew) return false;
    if (/_config\.order$/.test(key)) return hasStackDefaults || text === 'stop-first';
    if (key === 'deploy.update_config.failure_action') return hasStackDefaults;
    if (key === 'networks')
      return networks.length === 1 && ['+ default', `+ ${stack}_default`].includes(text);
    return key === 'name' || (key === 'deploy.mode' && byPath.has('Labels.swarm.cron.schedule'));
  };
}

function leafLines(field: FieldChange, scope: Scope): Line[] {
  const { Path, From, To } = field;
  if (Path === FORCE_UPDATE)
    return From === undefined ? [] : [reason(scope.stack ? FORCED_BY_STACK : FORCED)];
  const [, route, isTaken] = ROUTE.exec(Path) ?? [];
  if (isTaken) return [{ key: 'x-routes', text: `${route} moves from ${From} to ${To}` }];
  if (route !== undefined) {
    const text = From && To ? `${From} → ${To}` : To ? `+ ${To}` : `- ${From}`;
    return [{ key: 'x-routes', text }];
  }
  const [, volume, setting = ''] = POLICY.exec(Path) ?? [];
  if (volume !== undefined) return valueLines(policyRule(volume, setting, scope), field);
  const { rule, rest = '' } = findRule(Path) ?? {};
  if (rule?.kind === 'map' && rest) return pairLines(rule.key, rest.slice(1), field);
  // A field of a later release.
  if (!rule || rest || rule.kind === 'entries')
    return valueLines({ key: Path, kind: 'text' }, field);
  return valueLines({ ...rule, byDefault: field.Default ?? rule.byDefault }, field);
}

function pairLines(key: string, name: string, field: FieldChange): Line[] {
  const isLabel = key.endsWith('labels');
  const rule = isLabel ? labelRule(name, key === 'deploy.labels') : undefined;
  if (rule) return valueLines(rule, field);
  const isMinor = isLabel && [STACK_LABEL, STACK_IMAGE_LABEL].includes(name);
  return [{ key, text: pairText(name, field), isMinor }];
}

function modeLines(fields: readonly FieldChange[], isNew: boolean): Line[] {
  const side = (which: 'From' | 'To') => {
    const set = fields.filter((field) => field[which] !== undefined);
    const value = (name: RegExp) => set.find(({ Path }) => name.test(Path))?.[which];
    return {
      mode: MODES[set[0]?.Path.split('.')[1] ?? ''],
      replicas: value(/Replicas$|Completions$/),
      concurrent: value(/Concurrent$/),
    };
  };
  const [from, to] = [side('From'), side('To')];
  const line = (key: string, name: keyof typeof from, byDefault?: string): Line[] => {
    if (to[name] === undefined || from[name] === to[name]) return [];
    const text = transition('text', { From: from[name], To: to[name] });
    return [{ key: `deploy.${key}`, text, isMinor: isNew && to[name] === byDefault }];
  };
  return [
    ...line('mode', 'mode', 'replicated'),
    ...line('replicas', 'replicas', '1'),
    // A Compose file sets both numbers of a job with `replicas`.
    ...(to.concurrent === to.replicas ? [] : line('max_concurrent', 'concurrent', '1')),
  ];
}

/** A sidecar is a service of its own in a Compose file. */
function sidecarLines(name: string, fields: readonly FieldChange[], scope: Scope): Line[] {
  const own = fields.map((one) => ({ ...one, Path: one.Path.replace(SIDECAR, 'TaskTemplate.') }));
  const named = own.find(({ Path }) => Path === 'TaskTemplate.Name');
  if (named && named.To === undefined) return [{ key: 'sidecars', text: `- ${name}` }];
  const lines = translate(
    own.filter((one) => one !== named),
    scope,
  ).map((line) =>
    line.key.startsWith('volumes.') ? line : { ...line, key: `services.${name}.${line.key}` },
  );
  return named ? [{ key: 'sidecars', text: `+ ${name}` }, ...lines] : lines;
}
