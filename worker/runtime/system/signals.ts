import { constants } from 'node:os';
import { SwarmError } from '../../../common/base/errors.ts';

const REALTIME_MIN = 34;
const REALTIME_MAX = 64;

/** A signal's number from `SIGTERM`, `TERM`, `15` or `RTMIN+3`. Throws SWM_INVALID_ARGUMENT. */
export function signalNumber(text: string): number {
  const name = text.trim().toUpperCase().replace(/^SIG/, '');
  if (/^\d+$/.test(name)) {
    const number = Number(name);
    if (number >= 1 && number <= REALTIME_MAX) return number;
  }
  const known = constants.signals[`SIG${name}` as NodeJS.Signals];
  if (known !== undefined) return known;
  const realtime = /^RT(MIN|MAX)(?:([+-])(\d+))?$/.exec(name);
  if (realtime) {
    const base = realtime[1] === 'MIN' ? REALTIME_MIN : REALTIME_MAX;
    const number = base + Number(`${realtime[2] ?? '+'}${realtime[3] ?? 0}`);
    if (number >= REALTIME_MIN && number <= REALTIME_MAX) return number;
  }
  throw new SwarmError('SWM_INVALID_ARGUMENT', `invalid signal: ${text}`);
}

/**
 * Like `signalNumber`, for the signal of a kill request: Docker refuses `SIG42`. A stop signal
 * may still be spelled so, because stored containers and services have it.
 */
export function requestedSignalNumber(text: string): number {
  if (!/^\s*SIG\d/i.test(text)) return signalNumber(text);
  throw new SwarmError('SWM_INVALID_ARGUMENT', `invalid signal: ${text}`);
}
