import { SwarmError } from '../../../../common/base/errors.ts';
import { IMAGE_LIMITS } from '../../../../common/limits/image.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';
import { type FetchedManifest, parseIndex, parseManifest } from '../store/documents.ts';
import { platformText, rankManifests, runsOn } from '../store/platform.ts';
import { type Descriptor, isIndexType, type Platform } from '../store/types.ts';

export interface DocumentSource {
  manifest(digest: string): Promise<FetchedManifest>;
  /** An image config, which may not be valid. */
  config(digest: string): Promise<Partial<Platform> | null>;
}

export interface Selection {
  readonly manifest: FetchedManifest;
  /** The indexes that lead to the manifest, outermost first. */
  readonly indexes: readonly FetchedManifest[];
}

export class NoMatchingPlatform extends SwarmError {}

/**
 * Finds the image for `platform` below `top`. A lone manifest for another architecture is accepted
 * unless the platform `isRequired`, because the node may emulate it. Throws SWM_NOT_FOUND.
 */
export async function selectManifest(
  source: DocumentSource,
  top: FetchedManifest,
  { platform, isRequired }: { readonly platform: Platform; readonly isRequired: boolean },
): Promise<Selection> {
  const available = new Set<string>();
  let fetched = 0;

  const configMatches = async ({ data }: FetchedManifest) => {
    const { config } = parseManifest(data);
    if (isArtifact(config)) return false;
    const { os = 'linux', architecture, variant } = (await source.config(config.digest)) ?? {};
    if (architecture) available.add(platformText({ os, architecture, variant }));
    return runsOn({ os, architecture, variant }, platform);
  };

  const search = async (indexes: readonly FetchedManifest[]): Promise<Selection | undefined> => {
    checkLimit(IMAGE_LIMITS.indexDepth, 'the image index', indexes.length);
    const { manifests } = parseIndex((indexes.at(-1) as FetchedManifest).data);
    for (const text of manifests.flatMap(platformOf)) available.add(text);
    for (const entry of rankManifests(manifests, platform)) {
      if (isAttachment(entry)) continue;
      checkLimit(IMAGE_LIMITS.indexCandidates, 'the image index', ++fetched);
      const manifest = await source.manifest(entry.digest);
      if (isIndexType(manifest.descriptor.mediaType)) {
        const nested = await search([...indexes, manifest]);
        if (nested) return nested;
      } else if (entry.platform?.architecture || (await configMatches(manifest))) {
        return { manifest, indexes };
      }
    }
    return undefined;
  };

  const isIndex = isIndexType(top.descriptor.mediaType);
  if (isIndex) {
    const found = await search([top]);
    if (found) return found;
  } else {
    checkIsImage(parseManifest(top.data).config);
    if (!isRequired || (await configMatches(top))) return { manifest: top, indexes: [] };
  }
  const offered = [...available].join(', ') || 'none';
  const message = isIndex
    ? `no matching manifest for ${platformText(platform)} in the manifest list entries`
    : `the image's platform (${offered}) does not match the specified platform (${platformText(platform)})`;
  throw new NoMatchingPlatform(
    'SWM_NOT_FOUND',
    message,
    isIndex ? { hint: `Available platforms: ${offered}.` } : {},
  );
}

function checkIsImage(config: Descriptor): void {
  if (!isArtifact(config)) return;
  const message = `this is an artifact, not a container image: its config has media type ${config.mediaType}`;
  throw new SwarmError('SWM_INVALID_ARGUMENT', message);
}

/** Helm charts, signatures and plugins. Old registries label image configs as JSON or octet-stream. */
function isArtifact({ mediaType }: Pick<Descriptor, 'mediaType'>): boolean {
  return /^application\/vnd\.(?!oci\.image\.config|docker\.container\.image)/.test(mediaType);
}

/** Whether an index entry is an attestation, a signature or another artifact beside the images. */
export function isAttachment({ annotations, artifactType = '' }: Descriptor): boolean {
  const isAttestation = annotations?.['vnd.docker.reference.type'] === 'attestation-manifest';
  return isAttestation || isArtifact({ mediaType: artifactType });
}

function platformOf({ platform }: Descriptor): string[] {
  return platform?.architecture && platform.os !== 'unknown' ? [platformText(platform)] : [];
}
