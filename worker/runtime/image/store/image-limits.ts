import { checkJsonLimits } from '../../../../common/formats/json/limits.ts';
import { ENGINE_LIMITS } from '../../../../common/limits/engine.ts';
import { IMAGE_LIMITS } from '../../../../common/limits/image.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';
import { checkConfigSize, type EntryLimits } from '../../config-size.ts';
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

/** Before JSON.parse, which blocks for seconds on millions of small values. */
export function checkDocumentLimits(data: Buffer, name: string): void {
  checkJsonLimits(data.toString('utf8'), name, IMAGE_LIMITS);
}
