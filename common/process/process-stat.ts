/**
 * Reads a line of `/proc/PID/stat`. The result gives a field by its number in proc_pid_stat(5), '' for one that
 * is not there: 2 is the name of the command, 3 the state, 4 the parent.
 */
export function statFields(stat: string): (field: number) => string {
  // The name is in brackets, and may have brackets and spaces in it.
  const [open, close] = [stat.indexOf('('), stat.lastIndexOf(')')];
  const rest = stat.slice(close + 2).trimEnd();
  const fields = [stat.slice(0, open - 1), stat.slice(open + 1, close), ...rest.split(' ')];
  return (field) => fields[field - 1] ?? '';
}
