// The rules for fields that are not public.
import { isAllowed, type Right } from '../../../../common/api/access/roles.ts';
import { HOOK_LABELS } from '../../../../common/data/backups/policy-labels.ts';
import { HIDDEN, withoutHiddenValues } from '../../../../common/workloads/hidden-values.ts';
import { isHookLabel } from '../../../../common/workloads/options/hooks.ts';
import { withoutCheckOutput } from '../../../../common/workloads/tasks/errors.ts';
import type { Rule } from './table.ts';

/** Keeps the keys of a map. */
export const hide: Rule = everyText((text) => text && HIDDEN);
export const omit: Rule = () => undefined;
export const envValues: Rule = everyText((entry) => entry.replace(/=.*/s, `=${HIDDEN}`));
export const urlCredentials: Rule = everyText((url) => url.replace(/\/\/[^/]*@/, `//${HIDDEN}@`));
export const execCommand: Rule = everyText((text) =>
  text.replace(/^(exec_\w+): .*/s, `$1: ${HIDDEN}`),
);
export const snapshotHooks: Rule = labelValues((key) => HOOK_LABELS.includes(key));
export const lifecycleHooks: Rule = labelValues(isHookLabel);

const quotedValues = everyText(withoutHiddenValues);
const checkOutput = unless('logs', everyText(withoutCheckOutput));

/** Free text, which may quote an error. */
export const message: Rule = (value, reader) => quotedValues(checkOutput(value, reader), reader);

/** A caller who has `right` in the owning stack reads the field whole. */
export function unless(right: Right, rule: Rule): Rule {
  return (value, reader) => {
    const { caller, stack } = reader;
    // Only an admin creates standalone containers.
    const applies = stack !== null || right !== 'deploy';
    return applies && isAllowed(caller, right, stack ?? undefined) ? value : rule(value, reader);
  };
}

function labelValues(isHidden: (key: string) => boolean): Rule {
  return (labels) =>
    labels &&
    Object.fromEntries(
      Object.entries(labels).map(([key, value]) => [key, isHidden(key) ? HIDDEN : value]),
    );
}

function everyText(edit: (text: string) => string): Rule {
  return function visit(value: unknown): unknown {
    if (typeof value === 'string') return edit(value);
    if (Array.isArray(value)) return value.map(visit);
    if (typeof value !== 'object' || value === null) return value;
    return Object.fromEntries(Object.entries(value).map(([key, child]) => [key, visit(child)]));
  };
}
