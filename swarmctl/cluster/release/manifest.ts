import { VERSION } from '../../../common/base/version.ts';

export type Architecture = 'amd64' | 'arm64';

/** What the client package knows about the server packages that were built with it. */
export interface ReleaseManifest {
  /** A URL, or a directory of the machine that built the release. */
  readonly location: string;
  /** SHA-256 in hex, by file name. */
  readonly digests: Readonly<Record<string, string>>;
}

/** Defined by packaging/client/package.ts. */
declare const RELEASE_MANIFEST: ReleaseManifest | undefined;

/** Undefined in a checkout, and in the server package, which cannot hold its own digest. */
export const EMBEDDED = typeof RELEASE_MANIFEST === 'undefined' ? undefined : RELEASE_MANIFEST;

export const CHECKSUMS = 'SHA256SUMS';

export const packageName = (architecture: Architecture) =>
  `swarm-ts_${VERSION}_${architecture}.deb`;

/** Reads the output of sha256sum(1): digests by file name. */
export function parseChecksums(text: string): Map<string, string> {
  const lines = text.matchAll(/^([0-9a-f]{64}) [ *]?(?:\.\/)?(\S+)/gim);
  return new Map([...lines].map(([, digest = '', name = '']) => [name, digest.toLowerCase()]));
}
