/** Lists and mappings that several parts of the schema share. */

import { entriesOf, fingerprint, isList, type Tree, treeOf } from '../tree.ts';
import { string, text } from './scalars.ts';
import { list, map, type Schema } from './schema.ts';
import { expandCommand, expandHosts, fromList, oneOrMany, splitAssignment } from './short-forms.ts';

export const always = () => true;

export const strings = list(string);
export const stringSet = list(string, { identity: fingerprint });
export const textSet = list(text, { identity: fingerprint });
export const oneOrSet = { ...stringSet, expand: oneOrMany, expected: 'a string or a list' };

/** Strings of which the last `KEY=…` wins. */
export const settings = list(string, { identity: ({ value }) => splitAssignment(`${value}`)[0] });

const nullAsEmpty = (tree: Tree) => (tree.value === null ? treeOf('', tree.at) : tree);

export const options = map({ ...text, isNullable: true, complete: nullAsEmpty });

export const assignments = {
  expand: fromList(splitAssignment),
  expected: 'a mapping or a list of KEY=VALUE',
};

export const mapping = map(
  { ...text, isNullable: true, replaces: always, complete: nullAsEmpty },
  assignments,
);

/** A name without a value stays null. */
export const variables = map(
  { ...text, isNullable: true, replaces: always },
  {
    ...assignments,
    expand: fromList((entry, fail) =>
      /^[^=]*\s=/.test(entry) ? fail('remove the space before "="') : splitAssignment(entry),
    ),
  },
);

/** A name without a value takes the caller's. */
export const inheritedVariables: Schema = {
  ...variables,
  complete: (tree, { environment, budget }) => {
    const entries = new Map(entriesOf(tree));
    for (const [name, { value, at }] of entries) {
      if (value !== null) continue;
      budget.spend('characters', environment.get(name)?.length ?? 0, at);
      entries.set(name, treeOf(environment.get(name) ?? null, at));
    }
    return { at: tree.at, value: entries };
  },
};

export const command = list(string, {
  expand: expandCommand,
  expected: 'a string or a list',
  replaces: always,
  isNullable: true,
  printsZero: true,
  printsAbsent: null,
});

export const extraHosts = list(string, {
  expand: expandHosts,
  expected: 'a mapping or a list of HOST=ADDRESS',
  identity: fingerprint,
  complete: ({ at, value }) => ({
    at,
    value: isList(value) ? value.toSorted((a, b) => (`${a.value}` < `${b.value}` ? -1 : 1)) : value,
  }),
});

/** For a value whose zero differs from its absence. */
export function explicit<S extends Schema>(schema: S): S {
  return { ...schema, printsZero: true };
}
