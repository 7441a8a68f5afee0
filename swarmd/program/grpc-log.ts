import { format } from 'node:util';
import { setLogger } from '@grpc/grpc-js';
import type { Logger } from '../../common/log/logger.ts';

/**
 * Sends grpc-js logs to `logger` instead of stderr; grpc-js has one logger per process. Its errors are
 * logged as warnings, because the caller reports the failed call.
 */
export function setGrpcLogger(logger: Logger): void {
  const own = logger.child({ module: 'grpc' });
  setLogger({
    error: (...args: unknown[]) => own.warn(format(...args)),
    info: (...args: unknown[]) => own.info(format(...args)),
    debug: (...args: unknown[]) => own.debug(format(...args)),
  });
}
