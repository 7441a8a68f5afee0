import { errorMessage, SwarmError } from '../base/errors.ts';

const REASONS: Readonly<Record<string, string>> = {
  EADDRINUSE: 'another process already listens there',
  EADDRNOTAVAIL: 'the address is not assigned to this host',
  EACCES: 'permission denied, or the directory does not exist',
};

export interface ListenFailure {
  /** The component that failed to listen; it starts the message. */
  readonly component?: string;
  /** The option that sets the address. */
  readonly option: string;
  /** A guess at the conflicting process, phrased as a question. */
  readonly suspect?: string;
}

/**
 * SWM_FAILED_PRECONDITION for a failure to listen on `where`. Libraries wrap the kernel's error in
 * multi-line messages, so the errno name is searched for in the text.
 */
export function listenError(
  where: string,
  cause: unknown,
  { component, option, suspect }: ListenFailure,
): SwarmError {
  const text = errorMessage(cause);
  const code = Object.keys(REASONS).find((known) => text.includes(known)) ?? '';
  const reason = REASONS[code] ?? text.split('\n', 1)[0];
  const guess = suspect ? ` (${suspect})` : '';
  const hint =
    code === 'EADDRINUSE'
      ? `Stop the other process${guess}, or choose another ${option}.`
      : `Choose another ${option}.`;
  const message = `${component ? `${component} ` : ''}cannot listen on ${where}: ${reason}`;
  return new SwarmError('SWM_FAILED_PRECONDITION', message, { hint, cause });
}
