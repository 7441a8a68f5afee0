/** The schema and the checks of `x-standby`, `x-backup`, `x-snapshot` and `x-writers`. */
import { RETENTION_RULES } from '../../../../common/data/backups/retention.ts';
import { WRITERS } from '../../../../common/data/volume-policy.ts';
import type { ModelPath, Project } from '../../project.ts';
import { POLICY_KEYS } from '../../volume-policies.ts';
import { entriesOf, errorAt, pathText } from '../tree.ts';
import { boolean, count, duration, matching, oneOf, text } from './scalars.ts';
import { list, type ObjectSchema, object, type Schema } from './schema.ts';
import { fromString } from './short-forms.ts';

/** An unset variable yields an empty value, which must not switch a setting off. */
const setting = matching(/\S/, 'a string');

const hook = list(text, {
  expand: fromString((command, fail) =>
    command.trim() ? ['/bin/sh', '-c', command] : fail('is empty'),
  ),
  expected: 'a string or a list',
  replaces: () => true,
});

/** Also refuses `x-` keys, which here are policies with the wrong indentation. */
function closed(fields: ObjectSchema['fields'], options: Partial<ObjectSchema> = {}): Schema {
  return object(fields, {
    ...options,
    complete: (tree, _scope, path) => {
      for (const [key, { at }] of entriesOf(tree))
        if (key.startsWith('x-')) throw errorAt(at, `unknown key "${key}" in ${pathText(path)}`);
      return tree;
    },
  });
}

export const volumePolicies: Record<(typeof POLICY_KEYS)[number], Schema> = {
  'x-standby': closed(
    { every: duration },
    {
      expand: fromString((every) => ({ every })),
      expected: 'a mapping such as {every: 1m}',
      required: ['every'],
    },
  ),
  'x-backup': closed(
    {
      target: setting,
      schedule: setting,
      timezone: setting,
      keep: closed(Object.fromEntries(RETENTION_RULES.map((rule) => [rule, count])), {
        expected: 'a mapping such as {daily: 7}',
      }),
    },
    { expected: 'a mapping with a target and a schedule', required: ['target'] },
  ),
  'x-snapshot': closed({
    max_pause: duration,
    before: hook,
    after: hook,
    service: setting,
    timeout: duration,
    may_shrink: boolean,
  }),
  'x-writers': oneOf(...WRITERS),
};

/** The policies of volumes that no service mounts. The converter never sees those volumes. */
export function unmountedPolicies({ services, volumes = {} }: Project): ModelPath[] {
  const mounted = new Set(
    Object.values(services)
      .flatMap((service) => service.volumes ?? [])
      .map(({ source }) => source),
  );
  return Object.entries(volumes)
    .filter(([name]) => !mounted.has(name))
    .flatMap(([name, volume]) =>
      POLICY_KEYS.filter((key) => volume?.[key]).map((key) => ['volumes', name, key]),
    );
}
