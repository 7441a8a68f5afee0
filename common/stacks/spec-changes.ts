// The `FieldChange`s between two service specs. Daemons send them in plans, and the dashboard computes its own.

import type { ServiceSpec } from '../api/docker/service-spec.ts';
import { type FieldChange, HIDDEN_VALUE } from '../api/stacks/stack.ts';
import { compact } from '../base/compact.ts';
import { append } from '../base/group-by.ts';
import { HOOK_LABELS } from '../data/backups/policy-labels.ts';
import { stringifyJson } from '../formats/json/exact.ts';
import { isHookLabel } from '../workloads/options/hooks.ts';
import { diffSpecs, isDurationField } from '../workloads/spec-diff.ts';

type Spec = Partial<ServiceSpec>;

/** Fields whose values may be credentials. */
const SENSITIVE =
  /^TaskTemplate\.(Sidecars\[.*\]\.)?(ContainerSpec\.Env|LogDriver\.Options|ContainerSpec\.Mounts\[.*\]\.VolumeOptions\.DriverConfig\.Options)\./s;
/** The path of a list entry, and its field. */
const OF_ENTRY =
  /^((?:TaskTemplate\.(?:Sidecars\[[^\]]*\]\.)?[\w.]+|EndpointSpec\.Ports)(?<!Sidecars)\[.*?\])\.([A-Z].*)$/s;
/** Only these describe an entry: `Unchanged` must not repeat options and labels. */
const DESCRIPTIVE = /^(\w+|\w+ResourceSpec\.\w+)$/;

export function fieldChanges(before: Spec, after: Spec): FieldChange[] {
  const differences = diffSpecs(before, after);
  const changed = new Set(differences.map(({ path }) => path));
  const unchanged = new Map<string, [string, string][]>();
  for (const { path, to } of differences.length > 0 ? diffSpecs({}, after) : []) {
    const [, entry, field = ''] = OF_ENTRY.exec(path) ?? [];
    if (entry && DESCRIPTIVE.test(field) && !changed.has(path) && !isHidden(path))
      append(unchanged, entry, [field, display(path, to)]);
  }
  return differences.map(({ path, from, to }) => {
    const entry = OF_ENTRY.exec(path)?.[1] ?? '';
    const rest = unchanged.get(entry);
    unchanged.delete(entry);
    return compact({
      Path: path,
      From: from === undefined ? undefined : display(path, from),
      To: to === undefined ? undefined : display(path, to),
      Unchanged: rest && Object.fromEntries(rest),
    });
  });
}

function isHidden(path: string): boolean {
  return (
    SENSITIVE.test(path) || isHookLabel(path) || HOOK_LABELS.some((label) => path.endsWith(label))
  );
}

function display(path: string, value: unknown): string {
  if (isHidden(path)) return HIDDEN_VALUE;
  if (typeof value === 'number' && isDurationField(path)) return `${value / 1e9}s`;
  return typeof value === 'string' ? value : stringifyJson(value);
}
