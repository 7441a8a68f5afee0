import type { LongTest } from './long-tests.ts';
import { isBelow, isProduct, type SourceGraph } from './source-graph.ts';

/** The dependencies and the compilers' settings, which every test runs with. */
const BUILD_SETTINGS = /^(package|tsconfig|buf)[^/]*$/;

export interface Selection {
  /** By selected file, its reasons. */
  readonly reasons: ReadonlyMap<string, readonly string[]>;
  /** The changed product files that select no test. */
  readonly uncovered: readonly string[];
}

/** The tests that cover the changed paths. */
export function selectChanged(
  graph: SourceGraph,
  tests: readonly LongTest[],
  changed: readonly string[],
): Selection {
  const reasons = new Map<string, string[]>();
  const uncovered: string[] = [];
  const coveredUsers = coveredUsersIn(graph, tests);
  for (const path of changed) {
    const users = coveredUsers(path);
    let isCovered = false;
    for (const test of tests) {
      const reason = reasonOf(test, path, users);
      if (!reason) continue;
      isCovered = true;
      reasons.set(test.file, [...(reasons.get(test.file) ?? []), reason]);
    }
    if (!isCovered && isProduct(path)) uncovered.push(path);
  }
  return { reasons, uncovered };
}

function covers(test: LongTest, path: string): boolean {
  return test.covers.some((covered) => isBelow(path, covered));
}

function reasonOf(test: LongTest, path: string, users: readonly string[]): string | undefined {
  if (path === test.file) return 'changed';
  if (covers(test, path)) return `covers ${path}`;
  if (test.inputs.has(path) || BUILD_SETTINGS.test(path)) return `uses ${path}`;
  const user = users.find((each) => covers(test, each));
  return user && `covers ${user}, which uses ${path}`;
}

/** Shared code is in no declaration. It is tested through the nearest importers that are in one. */
function coveredUsersIn(
  graph: SourceGraph,
  tests: readonly LongTest[],
): (path: string) => string[] {
  const usersOf = new Map<string, string[]>();
  for (const user of graph.files.filter(isProduct))
    for (const used of graph.uses(user).filter(isProduct))
      usersOf.set(used, [...(usersOf.get(used) ?? []), user]);
  const declared = [...new Set(tests.flatMap((test) => test.covers))];
  const isDeclared = (path: string) => declared.some((covered) => isBelow(path, covered));
  return (path) => {
    const found = new Set([path]);
    for (const each of found)
      if (!isDeclared(each)) for (const user of usersOf.get(each) ?? []) found.add(user);
    return [...found].filter(isDeclared);
  };
}
