import { createReadStream } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { readAtMost } from '../../../common/async/read-at-most.ts';
import { errorCode } from '../../../common/base/system-errors.ts';
import { VERSION } from '../../../common/base/version.ts';
import { decodeText } from '../../../common/formats/text-file.ts';
import { RELEASE_LIMITS } from '../../../common/limits/release.ts';
import { CliError } from '../../base/cli-error.ts';
import { httpGet } from './http-get.ts';
import {
  type Architecture,
  CHECKSUMS,
  EMBEDDED,
  packageName,
  parseChecksums,
  type ReleaseManifest,
} from './manifest.ts';
import { cachedPackage, type VerifiedFile, verifyFile } from './package-cache.ts';

export interface PackageRequest {
  /** The value of `--release`. */
  readonly source: string | undefined;
  readonly architecture: Architecture;
  readonly env: NodeJS.ProcessEnv;
  readonly idleTimeoutMs?: number;
}

export interface ServerPackage extends VerifiedFile {
  readonly name: string;
  readonly version: string;
}

/** The server package of this client's version, as a verified local file. */
export async function serverPackage(
  request: PackageRequest,
  manifest: ReleaseManifest | undefined = EMBEDDED,
): Promise<ServerPackage> {
  const name = packageName(request.architecture);
  const digest = manifest?.digests[name];
  // A location that the user names has no fallback, which would hide a typo.
  const named = request.source || request.env['SWARM_RELEASE'];
  const locations = named ? [named] : [...(manifest ? [manifest.location] : []), process.cwd()];
  const failures: string[] = [];
  for (const location of new Set(locations)) {
    try {
      const file = /^(?!file:)\w{2,}:\/\//.test(location)
        ? await fromUrl(new URL(location), name, digest, request)
        : await fromDirectory(location, name, digest);
      return { ...file, name, version: VERSION };
    } catch (error) {
      failures.push(`  ${withoutCredentials(location)}: ${reasonOf(error)}`);
    }
  }
  const remedy = `Pass --release DIR|URL, or set SWARM_RELEASE, to name the release that this client came with. "npm run release" builds one from the sources of ${VERSION}.`;
  throw new CliError([`cannot get the server package ${name}:`, ...failures, remedy].join('\n'));
}

async function fromDirectory(
  location: string,
  name: string,
  digest: string | undefined,
): Promise<VerifiedFile> {
  const path = location.startsWith('file:') ? fileURLToPath(location) : resolve(location);
  const directory = path.endsWith('.deb') ? dirname(path) : path;
  const names = await readdir(directory);
  if (!names.includes(name)) throw notAmong(names);
  const sha256 = digest ?? (await listedDigest(createReadStream(join(directory, CHECKSUMS)), name));
  return verifyFile(join(directory, name), sha256);
}

async function fromUrl(
  base: URL,
  name: string,
  digest: string | undefined,
  { env, idleTimeoutMs = RELEASE_LIMITS.idle.max * 1000 }: PackageRequest,
): Promise<VerifiedFile> {
  const get = (file: string, allowsPlainHttp: boolean) => {
    const url = new URL(base);
    url.pathname = `${base.pathname.replace(/\/([^/]*\.deb)?$/, '')}/${file}`;
    return httpGet(url, { env, idleTimeoutMs, allowsPlainHttp });
  };
  const sha256 = digest ?? (await listedDigest(get(CHECKSUMS, false), name));
  return cachedPackage(sha256, env, () => get(name, true));
}

async function listedDigest(checksums: AsyncIterable<Buffer>, name: string): Promise<string> {
  const { max } = RELEASE_LIMITS.checksums;
  const tooLong = () => new Error(`over the limit of ${max} bytes`);
  try {
    const digests = parseChecksums(decodeText(await readAtMost(checksums, max, tooLong)));
    const digest = digests.get(name);
    if (!digest) throw notAmong([...digests.keys()]);
    return digest;
  } catch (error) {
    throw new Error(`${CHECKSUMS}: ${reasonOf(error)}`);
  }
}

function notAmong(names: readonly string[]): Error {
  const others = names.filter((name) => /^swarm-ts_[\w.+~-]{1,64}\.deb$/.test(name)).slice(0, 6);
  if (others.length === 0) return new Error('has no server package');
  return new Error(`has only another version or architecture: ${others.join(', ')}`);
}

function reasonOf(error: unknown): string {
  if (errorCode(error) === 'ENOENT') return 'no such file or directory';
  // A failed connection to several addresses has no message.
  return (error as Error).message || errorCode(error);
}

/** A query may hold a token too. */
function withoutCredentials(location: string): string {
  return location.replace(/^(\w+:\/\/)(?:[^/]*@)?([^?]*).*/s, '$1$2');
}
