import { parseDurationNs } from '../../common/formats/duration.ts';
import type { ImageGcPolicy } from '../../worker/index.ts';

/** The daemon options of image garbage collection. */
export interface ImageGcOptions {
  readonly imageGc: string;
  readonly imageGcHighThreshold: number;
  readonly imageGcLowThreshold: number;
  /** A duration, checked. */
  readonly imageGcMinAge: string;
  readonly buildCacheMaxAge: string;
}

export function imageGcPolicy(options: ImageGcOptions): ImageGcPolicy {
  return {
    enabled: options.imageGc === 'true',
    highPercent: options.imageGcHighThreshold,
    lowPercent: options.imageGcLowThreshold,
    minAgeMs: ageMs(options.imageGcMinAge),
    cacheMaxAgeMs: ageMs(options.buildCacheMaxAge),
  };
}

export function checkPercent(value: string): void {
  if (!/^\d+$/.test(value) || Number(value) > 100)
    throw new Error('Expected a whole number from 0 to 100.');
}

/** Throws an Error for what is no duration. */
export function ageMs(value: string): number {
  const ns = value === '0' ? 0 : parseDurationNs(value);
  if (ns === undefined) throw new Error('Expected a duration such as 10m or 24h.');
  return ns / 1e6;
}
