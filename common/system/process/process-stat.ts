/**
 * Parses a line of `/proc/PID/stat`. The result returns a field by its number in proc_pid_stat(5),
 * or '' if it is missing: 2 is the command name, 3 the state, 4 the parent PID.
 */
export function statFields(stat: string): (field: number) => string {
  // The name is in parentheses, and may itself contain parentheses and spaces.
  const [open, close] = [stat.indexOf('('), stat.lastIndexOf(')')];
  const rest = stat.slice(close + 2).trimEnd();
  const fields = [stat.slice(0, open - 1), stat.slice(open + 1, close), ...rest.split(' ')];
  return (field) => fields[field - 1] ?? '';
}
