import { SwarmError } from '../../../common/errors.ts';
import type { HostConfig } from '../types.ts';

export interface LogSettings {
  readonly maxBytes: number;
  readonly maxFiles: number;
}

/** Docker's default is unlimited, which can fill the node's disk. */
const DEFAULT_MAX_BYTES = 20 * 1024 * 1024;
const DEFAULT_MAX_FILES = 5;
const KEPT_DRIVERS = new Set(['', 'json-file', 'local']);
const OPTIONS = new Set([
  ...['max-size', 'max-file', 'labels', 'labels-regex', 'env', 'env-regex', 'tag'],
  // Accepted and ignored: they affect only how Docker writes its files, not the log's content.
  ...['compress', 'mode', 'max-buffer-size'],
]);
const UNITS: Readonly<Record<string, number>> = { '': 1, k: 1024, m: 1024 ** 2, g: 1024 ** 3 };

/**
 * Size and number of a container's log files; undefined for `none`. The json-file and local drivers
 * both select the engine's own log. Throws SWM_INVALID_ARGUMENT for other drivers.
 */
export function logSettings(host: HostConfig): LogSettings | undefined {
  const { Type = '', Config } = host.LogConfig ?? {};
  if (Type === 'none') return undefined;
  if (!KEPT_DRIVERS.has(Type)) {
    const message = `logger: no log driver named '${Type}' is registered`;
    throw new SwarmError('SWM_INVALID_ARGUMENT', message);
  }
  const size = Config?.['max-size'];
  const files = Config?.['max-file'];
  return {
    maxBytes: size === undefined ? DEFAULT_MAX_BYTES : parseSize(size),
    maxFiles: files === undefined ? DEFAULT_MAX_FILES : parseCount(files),
  };
}

/** Throws SWM_INVALID_ARGUMENT for unsupported log options. */
export function checkLogOptions({ LogConfig: { Type, Config } = {} }: HostConfig): void {
  const unknown = Object.keys(Config ?? {}).find((name) => !OPTIONS.has(name));
  if (unknown === undefined) return;
  const message = `unknown log opt '${unknown}' for ${Type || 'json-file'} log driver`;
  throw new SwarmError('SWM_INVALID_ARGUMENT', message);
}

function parseSize(text: string): number {
  if (text === '-1') return Number.POSITIVE_INFINITY;
  const [, number, unit] = /^(\d+)([kmg]?)b?$/i.exec(text.trim()) ?? [];
  const bytes = Number(number) * (UNITS[unit?.toLowerCase() ?? ''] as number);
  if (bytes > 0) return bytes;
  throw new SwarmError('SWM_INVALID_ARGUMENT', `invalid max-size: '${text}'`);
}

function parseCount(text: string): number {
  const count = Number(text);
  if (Number.isInteger(count) && count >= 1) return count;
  throw new SwarmError('SWM_INVALID_ARGUMENT', `invalid max-file: '${text}'`);
}
