/** A number or word in a line of a daemon's log: in the journal's format, or the JSON of a release. */
export function logField(line: string, name: string): string {
  const value = new RegExp(`(?:[( ]${name}=|"${name}":"?)([\\w.-]+)`).exec(line)?.[1];
  if (value === undefined) throw new Error(`no ${name} in the log line: ${line}`);
  return value;
}
