import { invalid } from '../../common/base/errors.ts';

/** Protobuf makes every message field optional. Throws SWM_INVALID_ARGUMENT if `field` is unset. */
export function required<R, F extends keyof R & string>(request: R, field: F): NonNullable<R[F]> {
  const value = request[field];
  if (value) return value;
  throw invalid(`the request has no ${field}`);
}
