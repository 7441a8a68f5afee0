/** An error stops the command before it changes anything; a warning does not. */
export interface Problem {
  readonly severity: 'error' | 'warning';
  /** Empty for a problem of the whole command. */
  readonly machine: string;
  readonly text: string;
  readonly remedy: string;
}

export function error(machine: string, text: string, remedy = ''): Problem {
  return { severity: 'error', machine, text, remedy };
}

export function warning(machine: string, text: string, remedy = ''): Problem {
  return { severity: 'warning', machine, text, remedy };
}

export function isError({ severity }: Problem): boolean {
  return severity === 'error';
}
