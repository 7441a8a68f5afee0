import { checkConfigSize, type EntryLimits } from '../../../common/config-size.ts';
import { ENGINE_LIMITS } from '../../../common/limits/engine.ts';
import { IMAGE_LIMITS } from '../../../common/limits/image.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import type { ImageConfig, Manifest } from './types.ts';

/*
 * Checked when an image arrives, not when it is read: one that is older than a limit is still listed
 * and can be removed. Everything here throws SWM_INVALID_ARGUMENT.
 */

/** Of the fields that containers and images share. */
export const CONFIG_ENTRY_LIMITS: EntryLimits = {
  Cmd: ENGINE_LIMITS.arguments,
  Entrypoint: ENGINE_LIMITS.arguments,
  ExposedPorts: ENGINE_LIMITS.exposedPorts,
  Volumes: ENGINE_LIMITS.mounts,
};

export function checkManifestLimits({ config, layers }: Manifest): void {
  checkLimit(IMAGE_LIMITS.layers, 'layers', layers.length);
  checkLimit(IMAGE_LIMITS.document, `config ${config.digest}`, config.size);
}

export function checkConfigLimits({ config, history }: ImageConfig): void {
  checkLimit(IMAGE_LIMITS.history, 'history', history?.length ?? 0);
  checkConfigSize('image config', config ?? {}, CONFIG_ENTRY_LIMITS);
}

const [QUOTE, BACKSLASH, COMMA, OPEN_LIST, OPEN_MAP, CLOSE_LIST, CLOSE_MAP] =
  Buffer.from('"\\,[{]}');

/** Before JSON.parse, which blocks for seconds on millions of small values. Syntax is left to it. */
export function checkJsonLimits(data: Uint8Array, name: string): void {
  let values = 1;
  let depth = 0;
  let deepest = 0;
  let inString = false;
  for (let at = 0; at < data.length; at++) {
    const byte = data[at];
    if (byte === QUOTE) inString = !inString;
    else if (inString) at += byte === BACKSLASH ? 1 : 0;
    else if (byte === COMMA) values++;
    else if (byte === CLOSE_LIST || byte === CLOSE_MAP) depth--;
    else if (byte === OPEN_LIST || byte === OPEN_MAP) {
      values++;
      deepest = Math.max(deepest, ++depth);
    }
  }
  checkLimit(IMAGE_LIMITS.documentDepth, name, deepest);
  checkLimit(IMAGE_LIMITS.documentValues, name, values);
}
