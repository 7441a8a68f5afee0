/** What should be, or is, by subject: `worker-1 namespaces` to the names of them. */
export type Facts = ReadonlyMap<string, ReadonlySet<string>>;

/** A line for each subject in which the two differ; what is in one of them alone counts as well. */
export function differences(expected: Facts, seen: Facts): string[] {
  const subjects = [...new Set([...expected.keys(), ...seen.keys()])].sort();
  return subjects.flatMap((subject) => {
    const should = expected.get(subject) ?? new Set();
    const is = seen.get(subject) ?? new Set();
    const parts = [
      describe('missing', without(should, is)),
      describe('not expected', without(is, should)),
    ].filter((part) => part !== '');
    return parts.length > 0 ? [`${subject}: ${parts.join('; ')}`] : [];
  });
}

function without(these: ReadonlySet<string>, those: ReadonlySet<string>): string[] {
  return [...these].filter((each) => !those.has(each)).sort();
}

const describe = (what: string, list: readonly string[]) =>
  list.length > 0 ? `${what} ${list.join(', ')}` : '';
