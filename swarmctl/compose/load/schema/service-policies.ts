/** The schema and the checks of `x-canary` and `x-autoscale`. */
import { isSwarmError } from '../../../../common/base/errors.ts';
import { AUTOSCALE_SYNTAX } from '../../../../common/workloads/policies/autoscale.ts';
import { CANARY_SYNTAX } from '../../../../common/workloads/policies/canary.ts';
import {
  isDefaultPolicy,
  isNoPolicy,
  SERVICE_POLICIES,
} from '../../../../common/workloads/policies/labels.ts';
import { type Syntax, splitOptions } from '../../../../common/workloads/policies/options.ts';
import { ComposeError } from '../../compose-error.ts';
import type { ModelPath, Project } from '../../project.ts';
import { policyLabelOf } from '../../service-policies.ts';
import { entriesOf, errorAt, isList, pathText, plain, type Tree, treeOf } from '../tree.ts';
import { option } from './scalars.ts';
import { object, type ScalarSchema } from './schema.ts';
import { fromString } from './short-forms.ts';

/** As text, a list of steps is replaced by an override rather than extended. */
const steps: ScalarSchema = {
  ...option,
  expected: 'a list of percentages',
  expand: (tree) => (isList(tree.value) ? treeOf(tree.value.map(plain).join('/'), tree.at) : tree),
};

export const servicePolicies: Readonly<Record<string, ScalarSchema>> = {
  'x-canary': policy(CANARY_SYNTAX, '{steps: [10, 50], interval: 1m}'),
  'x-autoscale': policy(AUTOSCALE_SYNTAX, '{min: 2, max: 20, cpu: 70}'),
};

/** `project` has the enabled services only. */
export function checkServicePolicies(project: Project, locate: (path: ModelPath) => string): void {
  for (const [key, service] of Object.entries(project.services)) {
    for (const name of SERVICE_POLICIES) {
      const path = ['services', key, `x-${name}`];
      try {
        policyLabelOf(name, service[`x-${name}`]);
      } catch (error) {
        throw new ComposeError(locate(path), `${pathText(path)}: ${refusalOf(error)}`);
      }
    }
  }
}

/** The flag's text expands to a mapping, so that both forms merge by option. */
function policy<Policy>(syntax: Syntax<Policy>, example: string): ScalarSchema {
  const fields = Object.keys(syntax.options).map((key) => [
    underscored(key),
    key === 'steps' ? steps : option,
  ]);
  return {
    kind: 'scalar',
    expected: `a mapping such as ${example}, the text of --${syntax.name}, or none`,
    parse: (value) => (typeof value === 'boolean' || `${value}`.includes('$') ? value : undefined),
    printsZero: true,
    orMapping: object(Object.fromEntries(fields), {
      printsZero: true,
      expand: (tree, _scope, path) => withUnderscores(tree, path),
    }),
    expand: fromString((text, fail) => {
      // An unset variable must not switch a policy off.
      if (!text.trim()) return '';
      // With --no-interpolate, the options are not known yet.
      if (text.includes('$')) return text;
      if (isNoPolicy(text) || isDefaultPolicy(text)) return isDefaultPolicy(text);
      try {
        return Object.fromEntries(
          [...splitOptions(syntax, text)].map(([key, value]) => [key, value ?? true]),
        );
      } catch (error) {
        return fail(refusalOf(error));
      }
    }),
  };
}

function withUnderscores(tree: Tree, path: ModelPath): Tree {
  const entries = new Map<string, Tree>();
  for (const [written, entry] of entriesOf(tree)) {
    const key = underscored(written);
    if (entries.has(key)) throw errorAt(entry.at, `${pathText(path)} has "${key}" twice`);
    entries.set(key, entry);
  }
  return { at: tree.at, value: entries };
}

function underscored(key: string): string {
  return key === 'down-delay' ? 'down_delay' : key;
}

function refusalOf(error: unknown): string {
  if (!isSwarmError(error)) throw error;
  return [error.message, error.hint].filter(Boolean).join('. ');
}
