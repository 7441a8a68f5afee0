import { createHash } from 'node:crypto';
import { readAtMost } from '../../../../common/async/read-at-most.ts';
import { errorMessage, SwarmError } from '../../../../common/base/errors.ts';
import { JsonReader } from '../../../../common/formats/json/reader.ts';
import { IMAGE_LIMITS } from '../../../../common/limits/image.ts';
import { checkLimit, limitExceeded } from '../../../../common/limits/limit.ts';
import { checkDocumentLimits } from './image-limits.ts';
import {
  type Descriptor,
  type ImageConfig,
  type Index,
  isIndexType,
  isManifestType,
  type Manifest,
  MediaType,
} from './types.ts';

/** A manifest or an index. */
export interface FetchedManifest {
  readonly descriptor: Descriptor;
  readonly data: Buffer;
}

export function sha256(data: Uint8Array | string): string {
  return `sha256:${createHash('sha256').update(data).digest('hex')}`;
}

export function manifestOf(data: Buffer): FetchedManifest {
  const digest = sha256(data);
  const mediaType = documentType(data, `manifest ${digest}`);
  return { descriptor: { mediaType, digest, size: data.length }, data };
}

/**
 * The media type of a manifest or index. Its content decides, because `contentType` is often missing
 * or wrong. Throws SWM_INVALID_ARGUMENT, or SWM_NOT_IMPLEMENTED for schema 1.
 */
export function documentType(data: Buffer, name: string, contentType = ''): string {
  const document = (parseDocument(data, name) ?? {}) as Record<string, unknown>;
  if (document['schemaVersion'] === 1) {
    throw new SwarmError(
      'SWM_NOT_IMPLEMENTED',
      'the image has a schema version 1 manifest, which is not supported',
      { hint: 'Push it again with a current tool.' },
    );
  }
  const isIndex = Boolean(document['manifests']);
  if (!isIndex && !document['config']) {
    throw new SwarmError(
      'SWM_INVALID_ARGUMENT',
      `${name} is neither an image manifest nor an index`,
    );
  }
  const stated = [String(document['mediaType']), contentType.split(';', 1)[0]?.trim() ?? ''];
  const usual = isIndex ? MediaType.ociIndex : MediaType.ociManifest;
  return stated.find(isIndex ? isIndexType : isManifestType) ?? usual;
}

/** A document of an image, which is kept in memory. Throws SWM_INVALID_ARGUMENT when it is too large. */
export function readDocument(source: AsyncIterable<Uint8Array>, name: string): Promise<Buffer> {
  const { document } = IMAGE_LIMITS;
  return readAtMost(source, document.max, () => limitExceeded(document, name, document.max + 1));
}

/** A document as it arrives. Throws SWM_INVALID_ARGUMENT when it is no JSON, or is over a limit. */
export function parseDocument(data: Buffer, name: string): unknown {
  checkDocumentLimits(data, name);
  try {
    return JSON.parse(data.toString('utf8'));
  } catch {
    throw new SwarmError('SWM_INVALID_ARGUMENT', `${name} is not valid JSON`);
  }
}

/** Throws SWM_INVALID_ARGUMENT. */
export function parseIndex(data: Buffer, name = 'the image index'): Index {
  const index = parseDocument(data, name) as Partial<Index> | null;
  const manifests = index?.manifests;
  if (!Array.isArray(manifests) || !manifests.every((one) => typeof one?.digest === 'string')) {
    throw new SwarmError('SWM_INVALID_ARGUMENT', `${name} is malformed`);
  }
  checkLimit(IMAGE_LIMITS.indexEntries, name, manifests.length);
  return index as Index;
}

/**
 * The manifest of one image. Throws SWM_INVALID_ARGUMENT when it does not say what its blobs are: their
 * digests and sizes limit what is downloaded.
 */
export function parseManifest(data: Buffer): Manifest {
  let manifest: Partial<Manifest> | null = null;
  try {
    manifest = JSON.parse(data.toString('utf8')) as Partial<Manifest> | null;
  } catch {
    // Told below.
  }
  // Go writes the layers of an empty image as null.
  const layers = manifest?.layers ?? [];
  if (Array.isArray(layers) && [manifest?.config, ...layers].every(isDescriptor)) {
    return { ...manifest, layers } as Manifest;
  }
  throw new SwarmError('SWM_INVALID_ARGUMENT', 'the image manifest is malformed');
}

/**
 * The config of the image that `manifest` describes. Throws SWM_INVALID_ARGUMENT for a part of another
 * type than it must have, which would be in the way of whoever lists images; and when it has other
 * layers than the manifest: the topmost could be one of somebody else's image.
 */
export function parseImageConfig(data: Buffer, { layers }: Pick<Manifest, 'layers'>): ImageConfig {
  try {
    const config = JSON.parse(data.toString('utf8')) as ImageConfig;
    const image = new JsonReader({ image: config }).object('image');
    // An image without layers has null there, or an empty list.
    const diffIds = image?.object('rootfs')?.strings('diff_ids');
    if (!image || diffIds?.length !== layers.length) {
      throw new Error(`its layer count does not match the manifest's (${layers.length})`);
    }
    for (const key of ['architecture', 'os', 'variant', 'created']) image.string(key);
    if (config.created && Number.isNaN(Date.parse(config.created)))
      image.fail('created', 'a timestamp');
    for (const entry of image.objects('history')) entry.string('created');
    checkDefaults(image.object('config'));
    return { ...config, rootfs: { ...config.rootfs, diff_ids: diffIds } };
  } catch (error) {
    const message = `the image config is malformed: ${errorMessage(error)}`;
    throw new SwarmError('SWM_INVALID_ARGUMENT', message);
  }
}

/** What containers get from their image. */
function checkDefaults(json = new JsonReader({})): void {
  for (const key of ['User', 'WorkingDir', 'StopSignal']) json.string(key);
  for (const key of ['Env', 'Cmd', 'Entrypoint']) json.strings(key);
  for (const key of ['ExposedPorts', 'Volumes']) json.object(key);
  json.stringMap('Labels');
  const health = json.object('Healthcheck');
  health?.strings('Test');
  for (const key of ['Interval', 'Timeout', 'StartPeriod', 'StartInterval', 'Retries']) {
    health?.count(key);
  }
}

function isDescriptor(value: Partial<Descriptor> | null | undefined): boolean {
  const { digest, size } = value ?? {};
  const isSize = Number.isSafeInteger(size) && (size as number) >= 0;
  return isSize && typeof digest === 'string' && /^[a-z0-9]+:[0-9a-f]{32,}$/.test(digest);
}
